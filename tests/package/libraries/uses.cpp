// SPDX-License-Identifier: Apache-2.0
// Calls the library that one target stands for. The adapters themselves take long to compile, and
// tests/extras builds them with the same targets.
#include <joinery/joinery_version.hpp>

#if defined(USES_ASIO)
#include <asio/version.hpp>
int main() { return ASIO_STANDALONE == 1 ? 0 : 1; }
#elif defined(USES_CURL) || defined(USES_S3)
#include <curl/curl.h>
int main() { return curl_version() != nullptr ? 0 : 1; }
#elif defined(USES_KAFKA)
#include <librdkafka/rdkafka.h>
int main() { return rd_kafka_version() > 0 ? 0 : 1; }
#elif defined(USES_NATS)
#include <nats/nats.h>
int main() { return nats_GetVersionNumber() > 0 ? 0 : 1; }
#elif defined(USES_POSTGRES)
#include <libpq-fe.h>
int main() { return PQlibVersion() > 0 ? 0 : 1; }
#elif defined(USES_REDIS)
#include <hiredis/hiredis.h>
#include <openssl/ssl.h>
int main() {
    freeReplyObject(nullptr);
    return TLS_client_method() != nullptr && OpenSSL_version_num() > 0 ? 0 : 1;
}
#elif defined(USES_CCTZ)
#include <cctz/time_zone.h>
int main() { return cctz::utc_time_zone().name() == "UTC" ? 0 : 1; }
#elif defined(USES_ROCKSDB)
#include <rocksdb/version.h>
int main() { return rocksdb::GetRocksVersionAsString().empty() ? 1 : 0; }
#elif defined(USES_SIMDJSON)
#include <simdjson.h>
int main() { return simdjson::validate_utf8("a", 1) ? 0 : 1; }
#elif defined(USES_SODIUM)
#include <sodium.h>
int main() { return sodium_library_version_major() > 0 ? 0 : 1; }
#elif defined(USES_SQLITE)
#include <sqlite3.h>
int main() { return sqlite3_libversion_number() > 0 ? 0 : 1; }
#elif defined(USES_ZLIB)
#include <zlib.h>
int main() { return zlibVersion() != nullptr ? 0 : 1; }
#elif defined(USES_ZSTD)
#include <zstd.h>
int main() { return ZSTD_versionNumber() > 0 ? 0 : 1; }
#else
int main() {}
#endif
