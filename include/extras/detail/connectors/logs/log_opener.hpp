// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../logs_options.hpp"
#include "known_log.hpp"
#include "log_reader.hpp"
#include "prefix_digests.hpp"

#include <memory>
#include <utility>

namespace joinery::extras::detail {

/// Opens files in the format, and by the rules, of one partition.
class log_opener {
public:
    log_opener(const logs_options& options, inflater::factory gunzip, bool are_finished)
        : options_(options),
          gunzip_(gunzip),
          are_finished_(are_finished),
          reading_(options.encoding) {}

    void set_framing(make_framing make) { make_ = std::move(make); }
    void set_rules(stream::job_rules rules) { reading_.rules = rules; }
    stream::job_rules rules() const { return reading_.rules; }
    /// Whether the option `encoding` converts the files.
    bool converts() const { return reading_.converts(); }
    log_opener without_encoding() const {
        log_opener plain = *this;
        plain.reading_ = {};
        return plain;
    }

    /// Throws as a log_reader does.
    std::unique_ptr<log_reader> open(const log_copy& copy, readable_file file) const {
        std::unique_ptr<framing> format = make_(rules());
        if (are_finished_) format->expect_finished_file();
        return std::make_unique<log_reader>(copy.path, std::move(file), std::move(format),
                                            options_.max_line, copy.name_hash, gunzip_, reading_,
                                            options_.zeros_are_text);
    }
    prefix_digests digests() const { return {gunzip_, reading_}; }

private:
    logs_options options_;
    inflater::factory gunzip_;
    bool are_finished_;
    text_reading reading_;
    make_framing make_ = [](stream::job_rules) { return std::make_unique<framing>(); };
};

} // namespace joinery::extras::detail
