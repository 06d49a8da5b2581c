// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/hash.hpp"

#include <bit>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

namespace joinery::stream::detail {

/// A writer that is reused, as a member of something that is copied: a copy has its own.
class scratch_writer {
public:
    scratch_writer() = default;
    scratch_writer(const scratch_writer&) noexcept {}
    // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): it copies nothing
    scratch_writer& operator=(const scratch_writer&) noexcept { return *this; }
    ~scratch_writer() = default;

    wire::writer& cleared() {
        if (!writer_) writer_ = std::make_unique<wire::writer>();
        writer_->clear();
        return *writer_;
    }

private:
    std::unique_ptr<wire::writer> writer_;
};

/// A digest of a sequence, at one multiplication a word. It finds accidents.
class running_digest {
public:
    void add(std::uint64_t word) { state_ = (std::rotl(state_, 23) ^ word) * 0x9e3779b97f4a7c15U; }
    void add(std::int64_t word) { add(static_cast<std::uint64_t>(word)); }
    void add(double value) { add(std::bit_cast<std::uint64_t>(value)); }
    void add(std::span<const std::byte> bytes) { add(wire::content_hash64(bytes)); }
    void add(const std::string& text) { add(std::as_bytes(std::span(text))); }
    template <class T>
    void add_encoded(const T& value) {
        wire::writer& w = scratch_.cleared();
        wire::put(w, value);
        add(w.bytes());
    }

    /// Returns the digest and begins again.
    std::uint64_t take() { return wire::mix(std::exchange(state_, 1)); }

private:
    std::uint64_t state_ = 1;
    scratch_writer scratch_;
};

} // namespace joinery::stream::detail
