// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "framing_laws.hpp"
#include "log_follower.hpp"

#include <extras/detail/connectors/formats/access_log_format.hpp>
#include <extras/detail/connectors/formats/csv_format.hpp>
#include <extras/simdjson/detail/json_framing.hpp>
#include <extras/zlib/logs.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The same logs read in blocks, and one record at a time without any fast path of their format.
namespace extras_test::blocks {

namespace extras = joinery::extras;
namespace detail = extras::detail;
namespace stream = joinery::stream;

enum class format : std::uint8_t { lines, access, json, csv, csv_columns, csv_unquoted };
inline constexpr std::size_t formats = 6;

inline detail::make_framing framing_of(format kind, char separator) {
    switch (kind) {
        case format::lines: return [](auto) { return std::make_unique<detail::framing>(); };
        case format::access: return detail::access_log_format({}, {});
        case format::json:
            return [](auto) { return std::make_unique<detail::json_framing>(stream::notation{}); };
        case format::csv: return detail::csv_format({});
        case format::csv_columns: return detail::csv_format({{"id", "b", "c"}, separator});
        case format::csv_unquoted: break;
    }
    return detail::csv_format({.separator = separator, .quoting = false});
}

/// Hides a format's read_record and read_block.
class general_framing final : public detail::framing {
public:
    explicit general_framing(std::unique_ptr<framing> inner) : inner_(std::move(inner)) {}

    void expect_finished_file() override { inner_->expect_finished_file(); }
    std::optional<std::size_t> read_head(std::string_view text, bool last) override {
        return inner_->read_head(text, last);
    }
    std::optional<detail::frame> find_record(std::string_view text, bool last) override {
        return inner_->find_record(text, last);
    }
    void parse(stream::message& record) override {
        inner_->parse(record);
        if (const auto text = inner_->take_warning()) warn(*text);
    }
    std::size_t read_record(std::string_view, stream::message&) override { return 0; }

private:
    std::unique_ptr<framing> inner_;
};

struct in_blocks : extras::logs {
    in_blocks(logs files, const detail::make_framing& make) : logs(std::move(files), make) {}
};
struct one_by_one : extras::logs {
    one_by_one(logs files, const detail::make_framing& make)
        : logs(std::move(files), [make](stream::job_rules rules) {
              return std::make_unique<general_framing>(make(rules));
          }) {}

    std::optional<stream::message> poll_message(std::uint32_t p) { return logs::poll_message(p); }
};

/// All that a job's function can know of a record.
inline std::string described(const stream::message& record, const extras::logs& from) {
    std::string all =
        std::string(record.bytes) + '\n' + shown(record) + '\n' + from.place(0, record.offset);
    const auto time = record.timestamp.value_or(stream::start_of_time).time_since_epoch();
    for (const std::uint64_t each :
         {record.offset, record.bookmark.file, record.bookmark.end,
          std::uint64_t{record.headers.size()}, static_cast<std::uint64_t>(time.count()),
          static_cast<std::uint64_t>(record.notation.decimal)})
        all.append(" ").append(std::to_string(each));
    return all;
}

/// Reads a folder both ways in lockstep.
class comparison {
public:
    comparison(const log_folder& folder, const extras::logs_options& options,
               const detail::make_framing& make, stream::job_rules rules)
        : fast_(folder.source(options), make),
          general_(folder.source(options), make),
          rules_(rules) {
        replay();
    }

    /// Reads all that is there, and returns the first difference. size() limits each block, and
    /// then how much of it is read.
    template <class Size>
    std::string read(Size size) {
        while (difference_.empty()) {
            const auto polled = poll(fast_);
            expect(polled ? &*polled : nullptr);
            if (!polled) break;
            expect_bookmark(polled->bookmark);
            detail::log_block* const block = open_record_block(fast_, 0, size());
            if (block == nullptr) continue;
            const std::size_t before = from_blocks;
            for (std::size_t left = size(); left > 0 && block->next(); --left, ++from_blocks)
                expect(&block->record());
            if (from_blocks > before) expect_bookmark(block->consume());
        }
        return difference_;
    }
    /// Starts again, and replays what was read.
    void replay() {
        fast_.resume(0, {0, {}, marks_, rules_});
        general_.resume(0, {0, {}, marks_, rules_});
        marks_.clear();
    }

    std::size_t from_blocks = 0; ///< records

private:
    static std::optional<stream::message> poll(extras::logs& from) try {
        for (int tries = 0; tries < 4; ++tries)
            if (auto next = from.poll_message(0)) return next;
        return std::nullopt;
    } catch (const stream::source_failure&) {
        return std::nullopt;
    }
    void expect(const stream::message* record) {
        const auto next = poll(general_);
        if (next) last_ = next->bookmark;
        const std::string found = record != nullptr ? described(*record, fast_) : "none";
        const std::string wanted = next ? described(*next, general_) : "none";
        if (found != wanted && difference_.empty()) difference_ = found + "\nfor\n" + wanted;
    }
    void expect_bookmark(const stream::bookmark& read) {
        if (read != last_ || read.note != last_.note) difference_ += "\nanother bookmark";
        if (!marks_.empty() && marks_.back().file == read.file && read.end % 4 != 0)
            marks_.pop_back();
        marks_.push_back(read);
    }

    in_blocks fast_;
    one_by_one general_;
    stream::job_rules rules_;
    stream::bookmark last_;
    std::vector<stream::bookmark> marks_;
    std::string difference_;
};

} // namespace extras_test::blocks
