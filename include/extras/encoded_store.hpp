// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value_wrapper.hpp"
#include "codec.hpp"
#include "detail/system/text.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// What a pass of encoded_store::reencrypt has found. `reason` says why a value was left.
struct reencrypt_result : storage::status {
    std::size_t rewritten = 0;
    std::size_t left = 0; ///< such as those that have a ttl or were written meanwhile

    /// Whether every value had the first key already.
    bool is_done() const { return ok() && rewritten + left == 0; }
};

/// Compresses and encrypts the values of a store. A read of a value that cannot be decoded throws
/// storage::store_error. Safe for many threads if the inner store is.
class encoded_store final : public storage::key_value_wrapper {
public:
    /// `inner` must outlive this object.
    encoded_store(storage::key_value& inner, codec how)
        : key_value_wrapper(inner), codec_(std::move(how)) {}

    storage::capabilities capabilities() const override {
        storage::capabilities can = inner().capabilities();
        can.max_value -= (std::min)(can.max_value, codec::overhead);
        return can;
    }

    /// Rewrites with the first key each value that has another, by compare-and-set. A store does
    /// not tell a value's ttl, so those that have one are left to expire. Whether a plain value has
    /// one is unknown: it is left too, unless `plain_ttl` gives it a new one (0: none). So are
    /// plain values under members/, where `--data URL` stores, unless `prefix` begins with that.
    reencrypt_result reencrypt(std::string_view prefix = {},
                               std::optional<milliseconds> plain_ttl = {}) {
        if (!capabilities().has_ttl) plain_ttl = milliseconds(0);
        reencrypt_result pass{{storage::outcome::ok}};
        const storage::status scanned = inner().for_each(prefix, [&](const storage::entry& old) {
            if (!pass.ok() || codec_.is_current(old.value)) return;
            const storage::status done = rewrite(old, prefix, plain_ttl);
            ++(done.ok() ? pass.rewritten : pass.left);
            if (!done.ok()) pass.reason = done.reason;
            if (done.outcome != storage::outcome::conflict) pass.outcome = done.outcome;
        });
        return scanned.ok() ? pass : reencrypt_result{scanned, pass.rewritten, pass.left};
    }

private:
    /// `conflict` if the value is left, and the pass can go on.
    storage::status rewrite(const storage::entry& old, std::string_view prefix,
                            std::optional<milliseconds> ttl) try {
        constexpr std::string_view members = "members/";
        if (old.key.starts_with(members) && !prefix.starts_with(members) &&
            !codec::has_header(old.value))
            return {storage::outcome::conflict,
                    about(old.key) + "it may be a member's record, which is read without this "
                                     "store; name each prefix that is to be encrypted"};
        if (codec::has_header(old.value)) ttl = milliseconds(0);
        if (!ttl || codec::has_ttl(old.value))
            return {storage::outcome::conflict,
                    about(old.key) + (ttl ? "it has a ttl" : "it is plain, and needs plain_ttl")};
        return apply({{old.key, decode(old.key, old.value), old.version, *ttl}});
    } catch (const storage::store_error& wrong) {
        return {storage::outcome::conflict, wrong.what()};
    }
    static std::string about(const std::string& key) {
        return "the value of " + detail::printable(key) + ": ";
    }
    std::string decode(const std::string& key, std::string_view stored) const try {
        return codec_.decode('v' + key, stored);
    } catch (const storage::store_error& wrong) {
        throw storage::store_error(wrong.why, about(key) + wrong.what());
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        auto found = inner().get_each(keys, how);
        for (std::size_t i = 0; i < found.size(); ++i)
            if (auto& value = found[i].value) value = decode(keys[i], *value);
        return found;
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        std::vector<std::vector<storage::write>> all;
        for (const storage::batch writes : batches)
            for (storage::write& each : all.emplace_back(writes.begin(), writes.end()))
                each.value = each.action != storage::action::put
                                 ? ""
                                 : codec_.encode('v' + each.key, each.value, each.ttl.count() != 0);
        return inner().apply_each(std::vector<storage::batch>(all.begin(), all.end()), timeout);
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        auto page = inner().scan(prefix, cursor, limit, how);
        for (storage::entry& each : page.entries) each.value = decode(each.key, each.value);
        return page;
    }

    codec codec_;
};

} // namespace joinery::extras
