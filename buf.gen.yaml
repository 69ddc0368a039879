version: v2
clean: true
plugins:
  - local: [node, packages/proto/protoc-gen-stubs.mjs]
    out: packages/proto/src/gen
    opt:
      - outputServices=grpc-js
      - esModuleInterop=true
      - importSuffix=.js
      - oneof=unions-value
      # Maps, since an attribute may well be called `__proto__`.
      - useMapType=true
      - outputJsonMethods=false
      # Leaves DeepPartial and its kind unexported, so that one index can re-export every file.
      - exportCommonSymbols=false
      - outputPartialMethods=true
      # TypeScript 7.1 rejects the type that this would add to our declarations.
      - useExactTypes=false
      # Enums as constant objects: TypeScript's own enums are not erasable syntax.
      - enumsAsLiterals=true
  - local: [node, packages/proto/protoc-gen-descriptors.mjs]
    out: packages/proto/src/gen
    strategy: all
