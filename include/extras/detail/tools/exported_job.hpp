// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/json.hpp"
#include "../../../stream/partition.hpp"
#include "../../../wire/codec.hpp"
#include "../../job_interface.h"
#include "../system/text.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <limits>
#include <new>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Takes the first record off the argument of joinery_job_process, if a whole one is there.
inline std::optional<std::string_view> take_record(std::string_view& records) {
    if (records.size() < 4) return std::nullopt;
    const auto byte = [&](unsigned i) {
        return std::uint32_t{static_cast<unsigned char>(records[i])} << (8 * i);
    };
    const std::uint32_t length = byte(0) | byte(1) | byte(2) | byte(3);
    if (records.size() - 4 < length) return std::nullopt;
    const std::string_view record = records.substr(4, length);
    records.remove_prefix(4 + record.size());
    return record;
}

/// Precondition: an exception is being handled.
inline std::string current_problem() {
    try {
        throw;
    } catch (const std::exception& thrown) {
        return printable(std::string_view(thrown.what()).substr(0, 1000));
    } catch (...) {
        return "an exception that is no std::exception";
    }
}

/// The object behind a handle of job_interface.h.
///
/// State      the totals, the batch since the last fold, and with skip_bad the batch's records.
/// Invariant  after a failure, which may leave half of a record in the batch, no totals leave it.
/// Cost       that of the job. A skipped record costs a fold, and no record is processed more than
///            twice.
template <stream::job Job>
class exported_job {
public:
    exported_job(crdt::replica_id actor, bool skip_bad) : actor_(actor), skip_bad_(skip_bad) {}

    int process(const void* bytes, std::uint64_t size) noexcept {
        return guarded([&] {
            std::string_view records(static_cast<const char*>(bytes), wire::as_size(size));
            for (std::string_view rest = records; !rest.empty();)
                if (!take_record(rest)) return refuse("the bytes end inside a record");
            bytes_ = std::vector<std::byte>();
            while (const auto record = take_record(records)) count(*record);
            return joinery_job_ok;
        });
    }

    int merge(const void* bytes, std::uint64_t size) noexcept {
        return guarded([&] {
            const std::span all(static_cast<const std::byte*>(bytes), wire::as_size(size));
            wire::error why;
            auto theirs = wire::detail::try_decode_stored<totals>(all, limits_for(all.size()), why);
            if (!theirs)
                return refuse(std::string("not the totals of this job: ") +
                              wire::decode_error(why).what());
            join(std::move(*theirs));
            return joinery_job_ok;
        });
    }

    int encode(const void*& bytes, std::uint64_t& size) noexcept {
        return guarded([&] {
            fold();
            bytes_ = wire::encode(totals_);
            bytes = bytes_.data();
            size = bytes_.size();
            return joinery_job_ok;
        });
    }

    int json(const void*& text, std::uint64_t& size) noexcept {
        return guarded([&] {
            fold();
            json_ = crdt::to_json(totals_);
            text = json_.data();
            size = json_.size();
            return joinery_job_ok;
        });
    }

    std::uint64_t skipped() const noexcept { return skipped_; }
    const char* error() const noexcept {
        return failed_ && error_.empty() ? "out of memory" : error_.c_str();
    }

private:
    using totals = typename Job::totals;

    /// Bytes of records after which a batch is folded unasked, since it may grow with them.
    std::size_t max_batch() const { return std::size_t{skip_bad_ ? 32U : 256U} << 20U; }

    /// Limits that grow with the bytes, so that a few damaged ones cannot take much memory.
    static wire::limits limits_for(std::size_t size) {
        wire::limits allowed;
        const std::size_t per_item = allowed.max_memory / allowed.max_items;
        const std::size_t most_items = (std::numeric_limits<std::size_t>::max)() / per_item;
        allowed.max_bytes = (std::max)(allowed.max_bytes, size);
        allowed.max_items = (std::max)(allowed.max_items, size);
        allowed.max_memory = (std::min)(allowed.max_items, most_items) * per_item;
        return allowed;
    }

    template <class F>
    int guarded(F f) noexcept {
        if (failed_) return joinery_job_failed;
        try {
            try {
                return f();
            } catch (...) {
                error_ = current_problem();
            }
        } catch (...) {
            error_.clear();
        }
        failed_ = true;
        return joinery_job_failed;
    }

    joinery_job_status refuse(std::string why) {
        error_ = std::move(why);
        return joinery_job_refused;
    }

    void count(std::string_view record) {
        try {
            job_.process(batch_, record);
        } catch (const std::bad_alloc&) {
            throw; // no fault of the record
        } catch (...) {
            error_ = "bad record \"" + printable(record.substr(0, 200)) +
                     (record.size() > 200 ? "...\": " : "\": ") + current_problem();
            if (!skip_bad_) throw std::runtime_error(error_);
            return skip();
        }
        if (skip_bad_) kept_.append(record.data() - 4, record.size() + 4);
        batch_bytes_ += record.size() + 4;
        if (batch_bytes_ >= max_batch()) fold();
    }

    // The record may have left half of itself in the batch.
    void skip() {
        ++skipped_;
        batch_ = typename Job::batch{};
        for (std::string_view rest = kept_; const auto record = take_record(rest);)
            job_.process(batch_, *record);
        fold();
    }

    void fold() {
        if (std::exchange(batch_bytes_, 0) == 0) return;
        join(job_.fold(batch_, actor_, totals_));
        if constexpr (requires { batch_.clear(); })
            batch_.clear();
        else
            batch_ = typename Job::batch{};
        kept_.clear();
    }

    void join(totals&& more) {
        if (totals_ == totals{})
            totals_ = std::move(more);
        else
            crdt::merge(totals_, more);
    }

    const Job job_{};
    crdt::replica_id actor_;
    bool skip_bad_;
    totals totals_{};
    typename Job::batch batch_{};
    std::size_t batch_bytes_ = 0;
    std::string kept_; ///< the records of the batch, each behind its length
    std::uint64_t skipped_ = 0;
    bool failed_ = false;
    std::string error_;
    std::vector<std::byte> bytes_; ///< what the caller may still be reading
    std::string json_;             ///< likewise
};

/// The prefix keeps a site from having the id of a partition of stream::worker.
template <class Handle>
Handle* open_job(const char* site, std::uint64_t incarnation, std::uint32_t flags) noexcept {
    if ((flags & ~JOINERY_JOB_SKIP_BAD) != 0) return nullptr;
    try {
        return new Handle(crdt::replica_id::of(std::string("site/") + site, incarnation),
                          (flags & JOINERY_JOB_SKIP_BAD) != 0);
    } catch (...) {
        return nullptr;
    }
}

} // namespace joinery::extras::detail
