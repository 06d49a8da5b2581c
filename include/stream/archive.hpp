// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../merkle/chunks.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "certificate.hpp"
#include "checkpoint.hpp"
#include "detail/epoch/own_limits.hpp"
#include "store.hpp"
#include "transfer.hpp"
#include "verdict.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream {

/// Where stored bytes of a checkpoint are missing or damaged.
struct damage {
    std::string member;
    std::optional<std::uint32_t> group; ///< none for the member's own bytes
    std::optional<std::size_t> leaf;    ///< none if the list of leaves itself is

    friend bool operator==(const damage&, const damage&) = default;
};

/// What an archive can read of its list of checkpoints.
enum class list_state : std::uint8_t {
    whole,
    copied, ///< the list cannot be read, its copy can: the next keep writes both anew
    lost,   ///< neither could be read: checkpoints may be missing in it until relist names them
};

/// Checkpoints in a store, in chunks: what two of them share is written once.
///
/// State      in the store: leaves under each root, each chunk under its leaf; certificates by
///            epoch under the record "checkpoints" and, saved first, "checkpoints-copy"; under
///            "checkpoints-unlisted" the objects that were there when both could not be read.
/// Invariant  a certificate is recorded after all that it names, and forgotten before any of it,
///            unless there is no room to record that. There is a list before there is an object.
///            Only what a readable list disowns is erased.
/// Cost       keep writes only chunks that are not there; load reads and hashes each byte once.
/// Source     content-addressed backups; SeaTunnel #12110: no checksum and no way back.
template <store Store>
class archive {
public:
    explicit archive(Store& where) : store_(where) {}

    /// The certificates whose bytes were kept, by epoch; damage may have come since.
    std::vector<certificate> certificates() const { return read_list().all; }

    /// Whether all of them are known.
    list_state state() const {
        const listing found = read_list();
        const auto aside = set_aside();
        if (found.is_lost || !aside || !aside->empty()) return list_state::lost;
        return found.is_copy ? list_state::copied : list_state::whole;
    }

    /// After the list was lost, or if certificates() goes on failing: lists those of `known` that
    /// were kept here, and lets forget_below erase what no certificate in the list names then.
    void relist(const std::vector<certificate>& known) {
        listing found;
        try {
            found = read_list();
        } catch (const store_failure&) {} // `known` takes its place
        const auto there = objects();
        for (const certificate& each : known) {
            bool was_kept = true;
            for_each_root(each, [&](const auto&, const wire::digest& root, auto&&...) {
                was_kept = was_kept && there.contains(root);
            });
            if (was_kept) put_in(found.all, each);
        }
        save_list(found.all);
        store_.save(unlisted, wire::encode(std::vector<wire::digest>()));
    }

    /// Writes one root's chunks that are not there yet, and its leaves: before its submission.
    /// Returns the bytes written. Precondition: `from` holds the root.
    std::size_t keep_root(const transfer& from, const wire::digest& root) {
        if (!has_begun_) begin_list();
        return write_roots(from, {root});
    }

    /// Writes a checkpoint, and returns the bytes of chunks that were new.
    /// Precondition: from.complete(what).
    std::size_t keep(const transfer& from, const certificate& what) {
        std::vector<certificate> all = begin_list();
        std::set<wire::digest> roots;
        for_each_root(
            what, [&](const auto&, const wire::digest& root, auto&&...) { roots.insert(root); });
        const std::size_t written = write_roots(from, roots);
        put_in(all, what);
        save_list(all);
        return written;
    }

    /// Reads a checkpoint into `to`, verified chunk by chunk. What is damaged is returned, and is
    /// all that to.missing_pieces(what) asks for; keep repairs it once that has come.
    std::vector<damage> load(const certificate& what, transfer& to) const {
        std::vector<damage> found;
        to.wants(what);
        for_each_root(what, [&](const submission& of, const wire::digest& root,
                                const std::optional<std::uint32_t>& group) {
            const auto leaves = store_.get(root);
            if (to.leaves(root) == nullptr && leaves) to.accept(*leaves);
            const merkle::chunks* known = to.leaves(root);
            if (known == nullptr) return found.push_back({of.member, group, std::nullopt});
            for (std::size_t i = 0; i < known->size(); ++i) {
                if (!to.lacks(known->leaf(i))) continue;
                const auto chunk = store_.get(known->leaf(i));
                if (chunk) to.accept(*chunk);
                if (to.lacks(known->leaf(i))) found.push_back({of.member, group, i});
            }
        });
        return found;
    }

    /// Writes once more what load found damaged. Precondition: to.complete(what).
    void repair(const transfer& from, const certificate& what, const std::vector<damage>& found) {
        for_each_root(what, [&](const submission& of, const wire::digest& root,
                                const std::optional<std::uint32_t>& group) {
            for (const damage& each : found) {
                if (each.member != of.member || each.group != group) continue;
                const merkle::chunks& leaves = *from.leaves(root);
                if (!each.leaf) store_.put(root, wire::encode(leaves));
                for (std::size_t i = 0; i < leaves.size(); ++i)
                    if (!each.leaf || *each.leaf == i)
                        store_.put(leaves.leaf(i),
                                   *from.serve(piece{piece::kind::chunk, leaves.leaf(i)}));
            }
        });
    }

    /// Forgets the certificates below `epoch`, and every object that neither the others nor
    /// `roots` (own ones that are not in a certificate yet) name. Needs no room. Erases nothing
    /// while the list, or the leaves of what stays, cannot be read.
    void forget_below(std::uint64_t epoch, const std::set<wire::digest>& roots = {}) {
        listing known = read_list();
        const auto aside = set_aside();
        if (known.is_lost || !aside) return;
        const bool changes = std::erase_if(known.all, [&](const certificate& each) {
                                 return each.epoch < epoch;
                             }) > 0;
        const auto useless = unnamed(known.all, *aside, roots);
        bool is_saved = !changes && !known.is_copy;
        try {
            if (!is_saved) save_list(known.all);
            is_saved = true;
        } catch (const store_failure&) { // a full disk: what is forgotten makes room for the list
            if (useless.empty()) throw;
        }
        for (const wire::digest& each : useless) store_.erase(each);
        if (!is_saved) save_list(known.all);
    }

private:
    static constexpr const char* list = "checkpoints";
    static constexpr const char* copy = "checkpoints-copy";
    static constexpr const char* unlisted = "checkpoints-unlisted";

    struct listing {
        std::vector<certificate> all;
        bool exists = false;
        bool is_copy = false;
        bool is_lost = false;
    };

    template <class T>
    static std::optional<T> decoded(const std::optional<std::vector<std::byte>>& bytes) {
        wire::error ignored;
        return bytes ? wire::try_decode<T>(*bytes, detail::limits_for(*bytes), ignored)
                     : std::nullopt;
    }

    /// Throws store_failure if the store cannot tell what is there.
    listing read_list() const {
        std::exception_ptr failure;
        for (const char* name : {list, copy}) {
            try {
                if (auto all = decoded<std::vector<certificate>>(store_.load(name)))
                    return {std::move(*all), true, name == copy, false};
            } catch (const store_failure&) {
                failure = std::current_exception();
            }
        }
        if (failure) std::rethrow_exception(failure);
        // Objects come after the list: if there are any, there was one.
        return {{}, false, false, !store_.digests().empty()};
    }

    /// The objects that a lost list may have named; nothing if that cannot be read either.
    std::optional<std::set<wire::digest>> set_aside() const {
        const auto bytes = store_.load(unlisted);
        const auto kept = decoded<std::vector<wire::digest>>(bytes);
        if (kept) return std::set<wire::digest>(kept->begin(), kept->end());
        if constexpr (recording_store<Store>)
            if (store_.has_record(unlisted)) return std::nullopt;
        return bytes ? std::nullopt : std::optional(std::set<wire::digest>());
    }

    /// Writes the list twice if it is not, and sets aside the objects of a lost one. Returns it.
    std::vector<certificate> begin_list() {
        listing found = read_list();
        if (found.is_lost) store_.save(unlisted, wire::encode(store_.digests()));
        if (!found.exists || found.is_copy) save_list(found.all);
        has_begun_ = true;
        return std::move(found.all);
    }

    void save_list(const std::vector<certificate>& all) {
        const auto bytes = wire::encode(all);
        store_.save(copy, bytes);
        store_.save(list, bytes);
    }
    static void put_in(std::vector<certificate>& all, const certificate& what) {
        std::erase_if(all, [&](const certificate& each) { return each.epoch == what.epoch; });
        all.insert(std::upper_bound(all.begin(), all.end(), what), what);
    }

    std::size_t write_roots(const transfer& from, const std::set<wire::digest>& roots) {
        std::set<wire::digest> chunks;
        for (const wire::digest& root : roots) {
            const merkle::chunks& leaves = *from.leaves(root);
            for (std::size_t i = 0; i < leaves.size(); ++i) chunks.insert(leaves.leaf(i));
        }
        // A root comes after its chunks.
        std::vector<wire::digest> names(chunks.begin(), chunks.end());
        names.insert(names.end(), roots.begin(), roots.end());
        std::size_t written = 0;
        put_missing(names, [&](const wire::digest& name) {
            if (roots.contains(name)) return wire::encode(*from.leaves(name));
            auto chunk = *from.serve(piece{piece::kind::chunk, name});
            written += chunk.size();
            return chunk;
        });
        return written;
    }
    template <class BytesOf>
    void put_missing(const std::vector<wire::digest>& names, BytesOf bytes_of) {
        if constexpr (requires { store_.put_missing(std::span(names), bytes_of); }) {
            store_.put_missing(std::span(names), bytes_of);
        } else {
            for (const wire::digest& name : names)
                if (!store_.contains(name)) store_.put(name, bytes_of(name));
        }
    }

    std::set<wire::digest> objects() const {
        const auto all = store_.digests();
        return {all.begin(), all.end()};
    }

    /// The objects that neither the certificates nor `aside` nor `roots` name; none if leaves that
    /// are there cannot be read, because any object may be a chunk of theirs.
    std::set<wire::digest> unnamed(const std::vector<certificate>& all,
                                   const std::set<wire::digest>& aside,
                                   const std::set<wire::digest>& roots) const {
        std::set<wire::digest> named = roots;
        for (const certificate& each : all)
            for_each_root(each, [&](const auto&, const wire::digest& root, auto&&...) {
                named.insert(root);
            });
        const std::set<wire::digest> there = objects();
        std::set<wire::digest> useless = there;
        for (const wire::digest& each : aside) useless.erase(each);
        for (const wire::digest& root : named) {
            const auto leaves = decoded<merkle::chunks>(store_.get(root));
            if (!leaves && there.contains(root)) return {};
            useless.erase(root);
            for (std::size_t i = 0; leaves && i < leaves->size(); ++i)
                useless.erase(leaves->leaf(i));
        }
        return useless;
    }

    /// f(submission, root, group) for the member's own bytes and each key group.
    template <class F>
    static void for_each_root(const certificate& what, F f) {
        for (const submission& each : what.submissions) {
            f(each, each.root, std::optional<std::uint32_t>());
            for (const group_root& group : each.groups)
                f(each, group.root, std::optional<std::uint32_t>(group.group));
        }
    }

    Store& store_;
    bool has_begun_ = false;
};

/// The newest certificate that `restore(certificate) -> bool` succeeds with, each one tried once.
template <class F>
std::optional<certificate> restore_newest(const checkpoint& known, restore_policy policy,
                                          F restore) {
    std::set<std::uint64_t> failed;
    for (;;) {
        auto next = known.latest(policy, failed);
        if (!next || restore(*next)) return next;
        failed.insert(next->epoch);
    }
}

} // namespace joinery::stream
