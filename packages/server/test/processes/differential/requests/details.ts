/** The cases of three entries in differences.ts. Each has a pattern for the mismatch, and one for the step that causes it. */
type Detail = readonly [mismatch: RegExp, cause?: RegExp];

/** For `outcomes`. */
export const otherCodes: readonly Detail[] = [
  [/: 400 XAmzContentChecksumMismatch, 400 BadDigest/],
  [/: 400 XMinioAdminInvalidArgument, 400 InvalidArgument/, /"partNumber":"0"/],
  [/: 400 InvalidPart, 400 InvalidArgument/, /"partNumber":"0"/],
  [/^(Get|Head)Object: 416( InvalidPartNumber)?, 400( InvalidPart)?$/, /"partNumber":"2"/],
  [/: 404 NoSuchVersion, 404 NoSuchKey/, /versionId\W+null/],
  [/: 400 InvalidRequest, 400 InvalidArgument/, /"Basic /],
  [/^PutBucketTagging: 400 MalformedXML, 400 InvalidTag/],
  [/^Complete\w+: 400 InvalidRequest, 400 MalformedXML/],
  [/Copy\w*: 405 MethodNotAllowed, 400 InvalidRequest/, /versionId/],
  [/^(DeleteObject|PutObjectRetention): 400 InvalidRequest, 403 AccessDenied/],
  [/^UploadPartCopy: (416 InvalidRange, 400 InvalidArgument|400 InvalidArgument, 416)/, /copy-source-range/],
  [/^PutBucketVersioning: 400 (InvalidBucketState), 409 \1/],
  [/^GetObjectRetention: 400 (NoSuchObjectLockConfiguration), 404 \1/],
  [/(Retention|LegalHold|Tagging): 405 MethodNotAllowed, 404 NoSuchKey/],
];

/** For `outcomes`. */
export const refusalsOfMinio: readonly Detail[] = [
  [/: 400( XMinioInvalid(Object|Resource)Name)?, /, /a\/\/b|[/"] *\.\.? *[/"]|n{256}/],
  [/: 400 (InvalidTag|MalformedXML), /, /<Key>ü/],
  [/^List\w+: 400 XMinioInvalidResourceName, /, /"prefix".*"key":"\./],
  [/^(Get|Head)Object: 400( InvalidRequest)?, /, /"partNumber".*"range"/],
  [/: 416/, /bytes=5-2/],
  [/: (411 MissingContentLength|400 InvalidRequest|400 MalformedXML|400 EmptyRequestBody), /, /"transfer":"chunked"/],
  [/: 400( InvalidRequest)?, /, /(link|PostObject).*"Bearer /],
  [/: 400( AuthorizationQueryParametersError)?, /, /"v2 link".*"only what URLs must"/],
  [/: 403( SignatureDoesNotMatch)?, /, /"accept-encoding":"identity".*"accept-encoding":"br"/],
  [/: 403( SignatureDoesNotMatch)?, /, /"v2.*"bucket in host".*"key":"(\/|[^"]*(\/\/|\.\/|\/\.))/],
  [/^(Put|Delete)ObjectTagging: 403 SignatureDoesNotMatch, /, /"v2/],
  [/^PostObject: 400 AuthorizationQueryParametersError, /, /"signature":"none"/],
  [
    /^CopyObject: 400 InvalidRequest, /,
    /"x-amz-storage-class":"(?:STANDARD|REDUCED_REDUNDANCY)".*"key":(".*"),"source":\1/,
  ],
  [/^(\w*Upload\w*|ListParts): 400 XMinioInvalidObjectName, /, /\/","source"|"source":"dir\/"/],
  [/^UploadPartCopy: 400 XMinioInvalidObjectName, /, /"source":"\//],
  [/^GetObjectLegalHold: 400 NoSuchObjectLockConfiguration, 200/],
  [/^DeleteObjects: 500 /, /"headers":\{\}/],
  [/^ListObject\w+: 501 NotImplemented, /, /"prefix".*(marker|start-after)/],
];

/** For `values`. */
export const otherSpellings: readonly Detail[] = [
  // MinIO loses the checksum in a copy.
  [/^x-amz-checksum-crc32: none, /, /"(Get|Head)Object"/],
  // It is in the document.
  [/^x-amz-checksum-crc32: .*, none$/, /"CopyObject"/],
  [/^(x-amz-checksum-type|(\w+\.)?Checksum\w+|Upload.StorageClass): none, /],
  [/^DeleteMarker.(Size|StorageClass): .*, none$/],
  [/version-id: none, /, /"name":"(\w+(Tagging|Retention|LegalHold)|DeleteObject|\w*Copy\w*)"/],
  [/(version-id|DeleteMarkerVersionId): (none, (null|[ |])+|null, none)$/],
  [/^Deleted.DeleteMarker(VersionId)?: none, /, /<VersionId>/],
  // MinIO checks the signature again for these, and fails if the object has tags.
  [/^x-amz-object-lock-[\w-]+: none, /, /"v2/],
  [/^x-amz-object-lock-legal-hold: OFF, none$/],
  [/^content-range: bytes 0--1\/0, none$/],
  [/^[\w-]+: ([\w-]+),([\w-]+), \1, \2$/],
  [/^StorageClass: STANDARD, REDUCED_REDUNDANCY/, /ListParts/],
  // We repeat the key as the client has written it.
  [/^(Deleted.|Error.)?Key: /, /rooted/],
  // Amazon S3 does not encode it in this listing, and the SDKs do not decode it.
  [/^Prefix: /, /"ListObjects".*"encoding-type"/],
];
