// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>
#include <unistd.h>

namespace extras_test {

/// While it lives the process has an empty HOME, and no variables of S3 or of proxies but these:
/// the endpoints are `stand_in`, a URL on loopback, and instance metadata is switched off.
class aws_environment {
public:
    explicit aws_environment(const std::string& stand_in) {
        std::filesystem::create_directory(home_.path() / ".aws");
        set({{"HOME", home_.path().string()},
             {"AWS_ENDPOINT_URL_STS", stand_in + "/sts"},
             {"AWS_EC2_METADATA_SERVICE_ENDPOINT", stand_in},
             {"AWS_EC2_METADATA_DISABLED", "true"}});
    }
    aws_environment(const aws_environment&) = delete;
    aws_environment& operator=(const aws_environment&) = delete;
    ~aws_environment() {
        take_all();
        set(before_);
    }

    static void set(const std::map<std::string, std::string>& all) {
        for (const auto& [name, value] : all) ::setenv(name.c_str(), value.c_str(), 1);
    }
    /// Writes a file of ~/.aws, and returns its path.
    std::string file(const std::string& name, const std::string& text) const {
        write_file(home_.path() / ".aws" / name, text);
        return (home_.path() / ".aws" / name).string();
    }

private:
    static std::map<std::string, std::string> take_all() {
        std::map<std::string, std::string> found;
        for (char** each = environ; *each != nullptr; ++each)
            if (const std::string both = *each, name = both.substr(0, both.find('='));
                name.starts_with("AWS_") || name.starts_with("JOINERY_S3_") || name == "HOME" ||
                name.ends_with("_PROXY") || name.ends_with("_proxy"))
                found[name] = both.substr(both.find('=') + 1);
        for (const auto& each : found) ::unsetenv(each.first.c_str());
        return found;
    }

    scratch home_;
    std::map<std::string, std::string> before_ = take_all();
};

} // namespace extras_test
