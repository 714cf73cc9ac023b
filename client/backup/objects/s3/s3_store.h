// Objects under a path in an S3 bucket. It uses PutObject, GetObject, ListObjectsV2 and
// DeleteObject. Multipart uploads, copies and bulk deletes can fail with the status 200.
#pragma once

#include <cstddef>
#include <memory>

#include "client/backup/objects/object_store.h"
#include "client/backup/objects/s3/credential_provider.h"
#include "client/backup/objects/s3/http_client.h"
#include "client/backup/objects/s3/retries.h"
#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

// What outlives one store.
struct S3Context {
  std::shared_ptr<CredentialProvider> credentials;
  OutageListener on_outage;  // may be empty
};

// Only tests change these.
struct S3Tuning {
  HttpTimeouts timeouts;
  RetryLimits retries;
  std::size_t max_list_pages = 10'000;
  Resolver::Lookup lookup = SystemLookup;
};

// Reads stored keys and the CA certificates, and sends nothing. Put and Delete fail while the
// store's clock differs from ours by more than 15 minutes.
Result<std::shared_ptr<ObjectStore>> OpenS3Store(const S3Settings& settings,
                                                 const S3Context& context,
                                                 const S3Tuning& tuning = {});

}  // namespace decree::objects
