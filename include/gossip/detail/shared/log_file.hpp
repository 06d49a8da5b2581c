// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../../../storage/detail/shared/scan_log.hpp"
#include "../../../wire/error.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../own_bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// What an entry of a replica's log is. Other logs may use any number.
enum class log_entry : std::uint8_t {
    update = 1, ///< a delta
    start = 2   ///< under which id the updates are that follow
};

/// One log on a disk: the entries that are to be written, one write at a time.
///
/// State      its number, which is random and ends its name; the entries that wait and those under
///            way.
/// Invariant  each entry is chained to all before it. So what stands behind a damaged one does not
///            count, and what was written twice, after a failure that was none, counts once.
class log_file {
public:
    static constexpr std::string_view prefix = "replica-log-"; ///< of a replica's logs

    explicit log_file(std::uint64_t its, std::string_view name_prefix = prefix)
        : number(its), prefix_(name_prefix), chain_(its) {}

    std::string name() const { return std::string(prefix_) + containers::to_hex(number); }

    /// Precondition: the name begins with the prefix.
    static std::uint64_t number_of(std::string_view name, std::string_view name_prefix = prefix) {
        std::uint64_t number = 0;
        for (const char each : name.substr(name_prefix.size()))
            number = number << 4U |
                     static_cast<std::uint64_t>(each <= '9' ? each - '0' : each - 'a' + 10);
        return number;
    }

    /// Adds an entry, the `position`-th of the journal. If memory runs out, nothing has changed.
    void add(log_entry what, std::span<const std::byte> body, std::uint64_t position) {
        chain_ =
            storage::detail::append_frame(waiting_, chain_, static_cast<std::byte>(what), body);
        waiting_to_ = position;
    }

    /// The size that it has once all entries are written.
    std::uint64_t end() const { return size + writing_.size() + waiting_.size(); }
    /// The position of the last entry that the disk may have.
    std::uint64_t handed_out() const { return writing_to_; }

    /// Calls f(log_entry, body) for the entries that are not known to be written.
    template <class F>
    void for_each_unwritten(F f) const {
        for (const auto* bytes : {&writing_, &waiting_})
            for (wire::reader r(*bytes, detail::limits_of_own_bytes({})); r.left() > 0;
                 r.fixed64()) {
                const auto entry = r.raw(r.length());
                f(static_cast<log_entry>(entry.front()), entry.subspan(1));
            }
    }

    bool has_write() const {
        return there && request == 0 && !(writing_.empty() && waiting_.empty());
    }
    /// What is to be appended now; the same again if it failed. Precondition: has_write().
    const std::vector<std::byte>& write(std::uint64_t id) {
        if (writing_.empty()) {
            std::swap(writing_, waiting_);
            writing_to_ = waiting_to_;
        }
        request = id;
        return writing_;
    }
    void written() {
        request = 0;
        size += writing_.size();
        writing_.clear();
        if (writing_.capacity() > max_idle_buffer) writing_ = std::vector<std::byte>();
        stored = (std::max)(stored, writing_to_);
    }

    /// Calls f(log_entry, body) for the entries that can be relied on, and goes on behind them.
    /// False if there is more, which must be cut off.
    template <class F>
    bool read(std::span<const std::byte> bytes, F f) {
        const storage::detail::log_format format{
            .first_link = chain_, .may_be_body = has_known_kind, .search_effort = 256};
        const auto scan =
            storage::detail::scan_log(bytes, format, [&](std::span<const std::byte> entry) {
                size = storage::detail::end_of_frame(bytes, entry);
                f(static_cast<log_entry>(entry.front()), entry.subspan(1));
            });
        chain_ = scan.link;
        is_damaged_ = scan.end == storage::detail::log_end::damaged;
        return scan.end == storage::detail::log_end::whole;
    }
    /// Whether read() has stopped at damage, and not at the end or at a write that a crash has
    /// torn. Behind the damage it knows only the kinds of log_entry.
    bool is_damaged() const { return is_damaged_; }

    std::uint64_t number = 0;
    std::uint64_t born = 0;    ///< see stored_record
    std::uint64_t request = 0; ///< the id of the write under way, 0 without one
    std::uint64_t size = 0;
    std::uint64_t base = 0;   ///< so many bytes at its beginning hold the snapshot's state
    std::uint64_t stored = 0; ///< the snapshot that names it and its entries have all up to this
    bool there = false;
    bool closed = false; ///< it gets no more entries

private:
    static constexpr std::size_t max_idle_buffer = std::size_t{1} << 20U;

    static bool has_known_kind(std::span<const std::byte> entry) {
        const auto what = static_cast<log_entry>(entry.front());
        return what == log_entry::update || what == log_entry::start;
    }

    std::string prefix_;
    std::uint64_t chain_;
    bool is_damaged_ = false;
    std::vector<std::byte> waiting_;
    std::vector<std::byte> writing_;
    std::uint64_t waiting_to_ = 0;
    std::uint64_t writing_to_ = 0;
};

} // namespace joinery::gossip
