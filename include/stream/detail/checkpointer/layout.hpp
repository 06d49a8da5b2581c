// SPDX-License-Identifier: Apache-2.0
#pragma once

// A job's keys and values in the store; docs/internals/checkpointer.md describes them.

#include "../../../storage/key_value_types.hpp"
#include "head.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

inline void check_name(const std::string& of, const std::string& name) {
    const char* allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    if (name.empty() || name.size() > 100 || name.find_first_not_of(allowed) != std::string::npos)
        throw std::invalid_argument("checkpointer: " + of +
                                    "'s name has 1 to 100 letters, digits, '.', '_' and '-'");
}

class job_keys {
public:
    explicit job_keys(const std::string& job) : prefix_("checkpoints/" + job + '/') {
        check_name("a job", job);
    }

    std::string of_head() const { return prefix_ + "head"; }
    std::string of_probe() const { return prefix_ + "probe"; }
    std::string of_pause() const { return prefix_ + "pause"; }
    std::string of_objects() const { return prefix_ + "objects/"; }
    std::string of_epoch(const head::epoch_name& name) const {
        return of_objects() + std::to_string(name.first) + '-' + std::to_string(name.second) + '-';
    }
    std::string of_object(const object_name& name) const {
        return of_epoch({name.generation, name.epoch}) + std::to_string(name.member) + '-' +
               std::to_string(name.part);
    }

private:
    std::string prefix_;
};

/// Enough for 64 KiB a second.
inline std::chrono::milliseconds timeout_for(std::size_t size) {
    return storage::default_timeout + std::chrono::seconds(size >> 16U);
}

/// The framed head, and the digest of that.
inline std::string encode_head(const head& value) {
    wire::writer w(value.features.empty() ? wire::encode(value)
                                          : wire::encode(featured_head<const head&>{value}));
    wire::put(w, wire::content_digest(w.bytes()));
    return {reinterpret_cast<const char*>(w.bytes().data()), w.size()};
}

/// Throws std::runtime_error, whose text continues a sentence that begins with the key.
inline head decode_head(const std::string& value) {
    const auto all = bytes_of(value);
    const auto framed = all.first(all.size() - std::min<std::size_t>(all.size(), 16));
    wire::digest digest;
    if (!wire::decode_nested(all.subspan(framed.size()), digest) ||
        digest != wire::content_digest(framed))
        throw std::runtime_error("is damaged");
    try {
        wire::error error;
        if (auto plain = wire::try_decode<head>(framed, {}, error)) return std::move(*plain);
        if (error.code != wire::errc::wrong_type) throw wire::decode_error(error);
        auto featured = wire::decode<featured_head<>>(framed);
        if (const std::string name = featured.unknown_feature(); !name.empty())
            throw std::runtime_error("needs the feature " + name + ", which this release lacks");
        return std::move(featured.content);
    } catch (const wire::decode_error& why) {
        throw std::runtime_error(std::string("has a format that this release cannot read: ") +
                                 why.what());
    }
}

} // namespace joinery::stream::detail::checkpointing
