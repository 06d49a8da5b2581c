// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "../../system/wakeup.hpp"
#include "framing.hpp"

#include <concepts>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras {
class logs;
}

namespace joinery::extras::detail {

/// A live source whose records a framing parses. Each message of the source is one record, and
/// its own headers follow the fields. `Source` is a reference if the caller keeps the source.
template <class Source>
class formatted {
    using plain = std::remove_reference_t<Source>;
    static_assert(!std::same_as<plain, logs>,
                  "a format takes its logs over: write std::move(logs)");

public:
    static constexpr bool has_stable_metadata = requires { requires plain::has_stable_metadata; };

    std::optional<stream::message> poll_message(std::uint32_t p) {
        reader& own = reader_of(p);
        for (;;) {
            own.source_headers = {}; // the poll may throw
            std::optional<stream::message> next = stream::poll_message(source_, p);
            if (next) own.source_headers = next->headers;
            if (!next || !next->problem.empty()) return next;
            if (next->has_null_value && keeps_tombstones_) return next;
            if (next->bytes.empty()) continue;
            const std::optional<frame> first = own.format->find_record(next->bytes, true);
            if (first && first->skip && first->next == next->bytes.size()) continue;
            const auto given = std::exchange(next->headers, {});
            own.format->parse(*next);
            if (!given.empty()) {
                own.headers.assign(next->headers.begin(), next->headers.end());
                own.headers.insert(own.headers.end(), given.begin(), given.end());
                next->headers = own.headers;
            }
            return next;
        }
    }

    /// From now on a message with a null value is handed out unparsed, instead of being dropped.
    void keep_tombstones() { keeps_tombstones_ = true; }
    /// The headers that the last record had before it was parsed. For the consumer.
    friend std::span<const stream::header> unparsed_headers(formatted& of, std::uint32_t p) {
        return of.reader_of(p).source_headers;
    }

    std::uint32_t partitions() const { return source_.partitions(); }
    bool ended(std::uint32_t p) { return source_.ended(p); }

    void set_rules(std::uint32_t p, stream::job_rules rules) {
        reader_of(p).format = make_(rules);
        if constexpr (requires { source_.set_rules(p, rules); }) source_.set_rules(p, rules);
    }
    std::optional<std::string> poll_warning(std::uint32_t p) {
        if constexpr (requires { source_.poll_warning(p); })
            if (auto text = source_.poll_warning(p)) return std::move(*text);
        return reader_of(p).format->take_warning();
    }

    // Each of these exists if the source has it.
    // clang-format off
    void seek(std::uint32_t p, std::uint64_t offset)
        requires requires(plain& s) { s.seek(p, offset); } { return source_.seek(p, offset); }
    void resume(std::uint32_t p, const stream::resume_point& point)
        requires requires(plain& s) { s.resume(p, point); } { return source_.resume(p, point); }
    bool is_gone(std::uint32_t p, std::uint64_t file)
        requires requires(plain& s) { s.is_gone(p, file); } { return source_.is_gone(p, file); }
    auto start_bookmark(std::uint32_t p)
        requires requires(plain& s) { s.start_bookmark(p); } { return source_.start_bookmark(p); }
    std::uint64_t generation(std::uint32_t p)
        requires requires(plain& s) { s.generation(p); } { return source_.generation(p); }
    bool caught_up(std::uint32_t p)
        requires requires(plain& s) { s.caught_up(p); } { return source_.caught_up(p); }
    bool is_unreachable(std::uint32_t p)
        requires requires(plain& s) { s.is_unreachable(p); } { return source_.is_unreachable(p); }
    bool keeps_records(std::uint32_t p)
        requires requires(plain& s) { s.keeps_records(p); } { return source_.keeps_records(p); }
    auto refresh()
        requires requires(plain& s) { s.refresh(); } { return source_.refresh(); }
    auto end_offset(std::uint32_t p)
        requires requires(plain& s) { s.end_offset(p); } { return source_.end_offset(p); }
    auto polled_offset(std::uint32_t p) const
        requires requires(const plain& s) { s.polled_offset(p); }
        { return source_.polled_offset(p); }
    void request_end(std::uint32_t p)
        requires requires(plain& s) { s.request_end(p); } { return source_.request_end(p); }
    auto poll_end(std::uint32_t p)
        requires requires(plain& s) { s.poll_end(p); } { return source_.poll_end(p); }
    auto offset_at(std::uint32_t p, stream::timestamp time)
        requires requires(plain& s) { s.offset_at(p, time); } { return source_.offset_at(p, time); }
    auto stable_end(std::uint32_t p)
        requires requires(plain& s) { s.stable_end(p); } { return source_.stable_end(p); }
    auto bytes_behind(std::uint32_t p)
        requires requires(plain& s) { s.bytes_behind(p); } { return source_.bytes_behind(p); }
    auto place(std::uint32_t p, std::uint64_t offset)
        requires requires(plain& s) { s.place(p, offset); } { return source_.place(p, offset); }
    // clang-format on

protected:
    formatted(Source&& source, make_framing make)
        : source_(std::forward<Source>(source)), make_(std::move(make)) {
        try {
            first_.resize(source_.partitions());
        } catch (const stream::source_failure&) { // its server has not answered yet
        }
    }

private:
    template <class>
    friend struct source_wakeup;

    struct reader {
        std::unique_ptr<framing> format;
        std::vector<stream::header> headers;
        std::span<const stream::header> source_headers;
    };

    /// Partitions may be polled by different threads. Only those that were added need a lock.
    reader& reader_of(std::uint32_t p) {
        std::unique_lock lock(*mutex_, std::defer_lock);
        if (p >= first_.size()) lock.lock();
        reader& found = p < first_.size() ? first_[p] : added_[p];
        if (!found.format) found.format = make_(stream::detail::newest_rules);
        return found;
    }

    Source source_;
    make_framing make_;
    bool keeps_tombstones_ = false;
    std::vector<reader> first_; ///< of the partitions that the source had at first
    std::unique_ptr<std::mutex> mutex_ = std::make_unique<std::mutex>();
    std::map<std::uint32_t, reader> added_;
};

/// `logs` cuts each of its files with the framing itself.
template <std::same_as<logs> Source>
class formatted<Source> : public Source {
protected:
    formatted(Source&& source, make_framing make) : Source(std::move(source), std::move(make)) {}
};

template <template <class> class Format, class Source>
    requires(std::derived_from<Format<Source>, formatted<Source>> && !std::same_as<Source, logs>)
struct source_wakeup<Format<Source>> {
    static bool connect(formatted<Source>& format, const std::shared_ptr<wakeup>& readers) {
        return source_wakeup<std::remove_reference_t<Source>>::connect(format.source_, readers);
    }
};

} // namespace joinery::extras::detail
