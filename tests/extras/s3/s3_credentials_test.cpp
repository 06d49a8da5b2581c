// SPDX-License-Identifier: Apache-2.0
// Every provider is a stand-in on loopback. AWS's own addresses are only compared as strings.
#include <doctest/doctest.h>

#include "../support/scripted_http.hpp"
#include "aws_environment.hpp"

#include <extras/backend_of.hpp>
#include <extras/s3/detail/s3_settings.hpp>
#include <extras/s3/s3.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <ctime>
#include <map>
#include <string>
#include <thread>

namespace s3_credentials_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using doctest::Contains;
using extras_test::aws_environment;
using extras_test::scripted_http;
using namespace std::chrono_literals;

namespace {

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

/// An empty bucket, STS, a container's agent and instance metadata. Their keys are numbered.
struct cloud {
    std::atomic<int> issued = 0, status = 200, seconds = 3600, rejections = 0;
    scripted_http roles{[this](const std::string& asked) { return answer(asked); }};
    scripted_http bucket{[this](const std::string&) {
        return rejections-- > 0 ? scripted_http::reply(400, "<Code>ExpiredToken</Code>")
                                : scripted_http::reply(404, "<Code>NoSuchKey</Code>");
    }};
    aws_environment aws{roles.url()};

    cloud() {
        set("AWS_ENDPOINT_URL", bucket.url());
        set("AWS_CONTAINER_CREDENTIALS_FULL_URI", roles.url() + "/container");
    }
    static void set(const char* name, const std::string& to) { aws_environment::set({{name, to}}); }

    std::string answer(const std::string& asked) {
        const auto reply = scripted_http::reply;
        if (status != 200) return reply(status, "a-secret");
        const bool is_instance = has(asked, " /latest/");
        if (asked.starts_with("PUT /latest/api/token ") && has(asked, "token-ttl-seconds: "))
            return reply(200, "session");
        if (is_instance && !has(asked, "X-aws-ec2-metadata-token: session\r"))
            return reply(401, "");
        if (has(asked, " /latest/meta-data/iam/security-credentials/ ")) return reply(200, "web\n");
        if (is_instance && !has(asked, "/security-credentials/web ")) return reply(404, "");
        const std::time_t end = std::time(nullptr) + seconds;
        std::tm parts{};
        std::array<char, 32> until{};
        std::strftime(until.data(), until.size(), "%FT%TZ", ::gmtime_r(&end, &parts));
        const std::string number = std::to_string(++issued);
        if (asked.starts_with("POST /sts "))
            return reply(200, "<AccessKeyId>sts" + number + "</AccessKeyId>" +
                                  "<SecretAccessKey>s</SecretAccessKey><Expiration>" +
                                  until.data() + "</Expiration><SessionToken>t/=</SessionToken>");
        return reply(200, R"({"AccessKeyId" : ")" +
                              ((is_instance ? "instance" : "container") + number) +
                              R"(", "SecretAccessKey":"s", "Token":"t\/\u003d", "Expiration":")" +
                              until.data() + "\"}");
    }
    /// The access key that signs a read, or why there is none.
    std::string signer(storage::key_value& db) const {
        try {
            if (const auto got = db.get("a", {60s}); !got.ok()) return "unavailable: " + got.reason;
        } catch (const storage::store_error& error) {
            return error.what();
        }
        const std::string head = bucket.requests().back();
        const std::size_t at = head.find("Credential=") + 11;
        return head.substr(at, head.find('/', at) - at);
    }
    std::string signer_of_url() const {
        return signer(*extras::detail::store_at<extras::s3>("s3://bucket"));
    }
};

} // namespace

TEST_CASE_FIXTURE(cloud, "s3: credentials come from the first provider that is named") {
    aws.file("credentials", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"
                            "[prod]\naws_access_key_id=prod\naws_secret_access_key=s\n");
    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", "");
    CHECK(has(signer_of_url(), "no credentials"));
    CHECK(roles.requests().empty());
    set("AWS_EC2_METADATA_DISABLED", "");
    REQUIRE(signer_of_url() == "instance1");

    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", roles.url() + "/container");
    set("AWS_CONTAINER_AUTHORIZATION_TOKEN", "Basic one");
    CHECK(signer_of_url() == "container2");
    CHECK(has(roles.requests().back(), "Authorization: Basic one\r"));
    CHECK(has(bucket.requests().back(), "x-amz-security-token: t/=\r"));
    set("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", aws.file("pod", "two\n"));
    CHECK(signer_of_url() == "container3");
    CHECK(has(roles.requests().back(), "Authorization: two\r"));
    aws.file("pod", "two\r\nHost: x");
    CHECK(has(signer_of_url(), "line break"));

    set("AWS_PROFILE", "prod");
    CHECK(signer_of_url() == "prod");
    set("AWS_WEB_IDENTITY_TOKEN_FILE", aws.file("token", "a+b\n"));
    CHECK(has(signer_of_url(), "AWS_ROLE_ARN"));
    set("AWS_ROLE_ARN", "arn:role/r");
    CHECK(signer_of_url() == "sts4");
    CHECK(roles.requests().back().ends_with(
        "&RoleArn=arn%3Arole%2Fr&RoleSessionName=joinery&WebIdentityToken=a%2Bb"));
    CHECK(has(bucket.requests().back(), "x-amz-security-token: t/=\r"));
    set("AWS_ACCESS_KEY_ID", "variable");
    set("AWS_SECRET_ACCESS_KEY", "s");
    CHECK(signer_of_url() == "variable");
    const auto hook = [] { return extras::s3_credentials{"hook", "s"}; };
    extras::s3 db(bucket.url(), {.credentials_provider = hook});
    CHECK(signer(db) == "hook");
}

TEST_CASE_FIXTURE(cloud, "s3: a URL takes its profile, region and endpoint from AWS's variables") {
    set("AWS_SHARED_CREDENTIALS_FILE",
        aws.file("keys", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"
                         "[prod]\naws_access_key_id=prod\naws_secret_access_key=s\n"));
    aws.file("config", "[profile prod]\nregion = one\n[profile chained]\nrole_arn = r\n"
                       "[profile web]\nrole_arn = r\nweb_identity_token_file = " +
                           aws.file("a token", "t"));
    CHECK(signer_of_url() == "plain");
    set("AWS_PROFILE", "prod");
    CHECK(signer_of_url() == "prod");
    CHECK(has(bucket.requests().back(), "/one/s3/"));
    set("AWS_DEFAULT_REGION", "two");
    set("AWS_ENDPOINT_URL_S3", bucket.url() + "/own");
    signer_of_url();
    CHECK(has(bucket.requests().back(), "/two/s3/"));
    CHECK(has(bucket.requests().back(), "GET /own/bucket/"));
    set("AWS_PROFILE", "typo");
    CHECK(has(signer_of_url(), "the profile typo"));
    set("AWS_PROFILE", "chained");
    CHECK(has(signer_of_url(), "has role_arn"));
    set("AWS_PROFILE", "web");
    CHECK(signer_of_url() == "sts1");
}

TEST_CASE_FIXTURE(cloud, "s3: the keys of a profile come before its process and its SSO") {
    set("AWS_SHARED_CREDENTIALS_FILE",
        aws.file("keys", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"));
    aws.file("config", "[default]\ncredential_process = p\nsso_role_name = r\n");
    CHECK(signer_of_url() == "plain");
    aws.file("config", "[default]\nrole_arn = r\n");
    CHECK(has(signer_of_url(), "has role_arn"));
}

TEST_CASE_FIXTURE(cloud, "s3: a role's credentials are cached, and renewed before they expire") {
    extras::s3 lasting(bucket.url()), brief(bucket.url()), cut_off(bucket.url());
    CHECK(signer(lasting) == "container1");
    seconds = 280;
    CHECK(signer(brief) == "container2");
    CHECK(signer(cut_off) == "container3");
    std::this_thread::sleep_for(1s); // the least time between two renewals
    CHECK(signer(lasting) == "container1");
    CHECK(signer(brief) == "container4");
    rejections = 1;
    CHECK(signer(lasting) == "container5");

    status = 500;
    CHECK(signer(cut_off) == "container3");
    extras::s3 late(bucket.url(), {.attempts = 2});
    CHECK(signer(late) == "unavailable: s3: the container's provider: HTTP 500 ");
    status = 403;
    CHECK(signer(late) == "s3: the container's provider: HTTP 403 ");
}

TEST_CASE("s3: a provider has AWS's address only if it is named") {
    // These variables are not in the environment, and `settings` sends nothing.
    const auto url_of = [](std::map<std::string, std::string> all,
                           const extras::s3_options& with = {}) {
        const auto read = [&](const char* name) { return all[name].c_str(); };
        return extras::detail::s3::settings(with, read).first_provider().url;
    };
    CHECK_THROWS_WITH(url_of({}), Contains("no credentials"));
    CHECK(url_of({}, {.instance_metadata = true}) == "http://169.254.169.254");
    CHECK(url_of({{"AWS_WEB_IDENTITY_TOKEN_FILE", "f"}}, {.region = "eu-west-1"}) ==
          "https://sts.eu-west-1.amazonaws.com");
    const char* const relative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
    const char* const full = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    CHECK(url_of({{relative, "/v2/a"}}) == "http://169.254.170.2/v2/a");
    CHECK_THROWS_WITH(url_of({{relative, ".invalid/"}}), Contains("needs https"));
    for (const char* url : {"http://169.254.170.23/v1", "http://[::1]:80", "https://a.invalid"})
        CHECK(url_of({{full, url}}) == url);
    for (const char* url : {"http://127.0.0.1.invalid", "http://localhost:1@a.invalid", "file:/a"})
        CHECK_THROWS_WITH(url_of({{full, url}}), Contains("needs https"));
}

} // namespace s3_credentials_test
