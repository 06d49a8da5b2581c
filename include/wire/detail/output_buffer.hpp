// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

namespace joinery::wire::detail {

/// The memory of a writer. A short message, such as the usual delta, is assembled in the object
/// itself and allocates only when it is taken.
///
/// State      the bytes, inline or in a vector; or only their number, if it is counting.
/// Invariant  `data_` points to the one that is in use, which has `room_` usable bytes. A buffer
///            that counts has no room, and all writes go to the start of its inline bytes.
class output_buffer {
public:
    /// The most that one call of room_for() or claim() may ask for.
    static constexpr std::size_t max_claim = 512;

    explicit output_buffer(bool is_counting)
        : room_(is_counting ? 0 : inline_room), is_counting_(is_counting) {}
    output_buffer(const output_buffer&) = delete;
    output_buffer& operator=(const output_buffer&) = delete;
    ~output_buffer() = default;

    /// Continues behind these bytes, in their memory. Precondition: the buffer is new.
    void adopt(std::vector<std::byte> begun) noexcept {
        heap_ = std::move(begun);
        size_ = heap_.size();
        point_to_heap();
    }

    bool is_counting() const noexcept { return is_counting_; }
    std::size_t size() const noexcept { return size_; }
    std::byte* data() noexcept { return data_; }
    const std::byte* data() const noexcept { return data_; }

    /// Where up to n more bytes can be written; end_at() then adds them. Precondition if it is
    /// counting: n is no more than a number takes.
    [[gnu::always_inline]] std::byte* room_for(std::size_t n) {
        if (size_ + n <= room_) return data_ + size_;
        return is_counting_ ? data_ : enlarge(n);
    }
    [[gnu::always_inline]] void end_at(std::size_t size) noexcept { size_ = size; }
    /// Both at once, for bytes that are all written.
    [[gnu::always_inline]] std::byte* claim(std::size_t n) {
        std::byte* const place = room_for(n);
        size_ += n;
        return place;
    }
    /// Copies a long block without first filling its place with zeros.
    [[gnu::noinline]] void append(std::span<const std::byte> bytes) {
        // If insert() had to grow the vector, it would copy the bytes one by one.
        if (is_inline() || size_ + bytes.size() > heap_.capacity())
            reserve(bytes.size() > size_ ? bytes.size() : size_);
        heap_.resize(size_);
        room_ = size_;
        heap_.insert(heap_.end(), bytes.data(), bytes.data() + bytes.size());
        size_ = heap_.size();
        point_to_heap();
    }
    [[gnu::noinline]] void reserve(std::size_t more) {
        heap_.reserve(size_ + more);
        if (is_inline()) heap_.assign(data_, data_ + size_);
        point_to_heap();
    }

    void clear() noexcept { size_ = 0; }
    /// The bytes; the buffer is then empty. If memory runs out, it is unchanged.
    std::vector<std::byte> take() {
        if (!is_inline()) return take_heap();
        std::vector<std::byte> all(data_, data_ + size_);
        size_ = 0;
        return all;
    }

private:
    static constexpr std::size_t inline_room = 192;

    bool is_inline() const noexcept { return data_ == inline_.data(); }
    void point_to_heap() noexcept {
        data_ = heap_.data();
        room_ = heap_.size();
    }

    // Out of line, so that what calls it is small enough to be inlined.
    [[gnu::noinline]] std::byte* enlarge(std::size_t n) {
        heap_.resize(size_ + n + (size_ < max_claim ? 96 + size_ : max_claim));
        if (is_inline()) std::memcpy(heap_.data(), data_, size_);
        point_to_heap();
        return data_ + size_;
    }
    [[gnu::noinline]] std::vector<std::byte> take_heap() {
        heap_.resize(std::exchange(size_, 0));
        data_ = inline_.data();
        room_ = inline_room;
        return std::exchange(heap_, {});
    }

    std::array<std::byte, inline_room> inline_; ///< not initialised
    std::vector<std::byte> heap_;
    std::byte* data_ = inline_.data();
    std::size_t size_ = 0;
    std::size_t room_;
    bool is_counting_;
};

} // namespace joinery::wire::detail
