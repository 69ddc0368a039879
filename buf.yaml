version: v2
modules:
  - path: protos
lint:
  use:
    - STANDARD
breaking:
  use:
    - FILE
    - FIELD_NO_DELETE_UNLESS_NUMBER_RESERVED
    - ENUM_VALUE_NO_DELETE_UNLESS_NUMBER_RESERVED
  except:
    - FIELD_NO_DELETE
    - ENUM_VALUE_NO_DELETE
    # The other rules keep every type that a field or a method still has.
    - MESSAGE_NO_DELETE
    - ENUM_NO_DELETE
  ignore_only:
    # For ClusterService.Locate, which no release has called. This goes when the next release is recorded.
    RPC_NO_DELETE:
      - protos/quorumfs/v1/cluster.proto
