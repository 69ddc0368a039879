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
  # These go when the next release is recorded.
  ignore_only:
    # For ChangeIfUnchanged, which 0.9.0 serves but does not call.
    RPC_NO_DELETE:
      - protos/quorumfs/v1/admin.proto
    # For FindLeaderResponse.store_format, which is read again with its old meaning.
    RESERVED_MESSAGE_NO_DELETE:
      - protos/quorumfs/v1/supernode.proto
    # For `cluster_version`, which was `file_rules`. Names are not on the wire.
    FIELD_SAME_NAME:
      - protos/quorumfs/v1/cluster.proto
    FIELD_SAME_JSON_NAME:
      - protos/quorumfs/v1/cluster.proto
