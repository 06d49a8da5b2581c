// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../codec.hpp"
#include "../detail/system/descriptors.hpp"

// Needs libsodium: <sodium.h>, and -lsodium.
#include <sodium.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras {

/// Where the keys are: each is 64 hex digits, and the first one encrypts. The word `plain` counts
/// as a key, and stands for no encryption. Spaces, commas or lines separate; `#` begins a comment.
struct key_source {
    std::filesystem::path file = {};
    std::string variable = {};              ///< of the environment, in place of a file
    std::chrono::milliseconds reload{1000}; ///< older keys are read again before they are used
};

namespace detail {

/// Seals as the key's id, a random nonce, and XChaCha20-Poly1305 of the text.
class sodium_ring final : public key_ring {
public:
    struct key {
        std::string id; ///< empty: plain
        std::array<unsigned char, 32> secret = {};
    };

    explicit sodium_ring(key_source from)
        : from_(std::move(from)),
          where_(from_.file.empty() ? "$" + from_.variable : from_.file.string()) {
        if (from_.file.empty() == from_.variable.empty())
            throw std::invalid_argument("sodium_keys: name either a file or a variable");
        if (sodium_init() < 0) throw std::runtime_error("sodium_keys: libsodium does not start");
        load();
    }

    std::string seal(std::string_view associated, std::string_view text) override {
        const key its = first();
        if (its.id.empty()) return {};
        const std::string bound = its.id + std::string(associated);
        std::string made = its.id;
        made.resize(before + text.size() + tag_bytes);
        randombytes_buf(&made[id_bytes], before - id_bytes);
        crypto_aead_xchacha20poly1305_ietf_encrypt(raw(made) + before, nullptr, raw(text),
                                                   text.size(), raw(bound), bound.size(), nullptr,
                                                   raw(made) + id_bytes, its.secret.data());
        return made;
    }
    std::string open(std::string_view associated, std::string_view sealed) override {
        if (!sealed.empty() && sealed.size() < before + tag_bytes) throw forged();
        const key its = find(sealed.substr(0, id_bytes));
        if (sealed.empty()) return {};
        const std::string bound = its.id + std::string(associated);
        std::string text(sealed.size() - before - tag_bytes, 0);
        if (crypto_aead_xchacha20poly1305_ietf_decrypt(
                raw(text), nullptr, nullptr, raw(sealed) + before, sealed.size() - before,
                raw(bound), bound.size(), raw(sealed) + id_bytes, its.secret.data()) != 0)
            throw forged();
        return text;
    }
    bool is_current(std::string_view sealed) override {
        return sealed.substr(0, id_bytes) == first().id;
    }
    bool has_same_key(std::string_view sealed, std::string_view other) override {
        return sealed.substr(0, id_bytes) == other.substr(0, id_bytes);
    }
    bool is_key_file(std::string_view text) override try {
        if (text.size() > max_file_bytes) return false;
        return std::ranges::any_of(parse(std::string(text), where_),
                                   [](const key& each) { return !each.id.empty(); });
    } catch (const storage::store_error&) {
        return false;
    }

    /// Its errors never quote the text.
    static std::vector<key> parse(std::string text, const std::string& where) {
        std::ranges::replace(text, ',', ' ');
        if (text.find('\n') == text.npos) std::ranges::replace(text, '\r', '\n');
        std::istringstream lines{std::string(detail::without_mark(text))};
        std::vector<key> all;
        std::string line, word;
        for (int number = 1; std::getline(lines, line); ++number) {
            for (std::istringstream words(line.substr(0, line.find('#'))); words >> word;) {
                key& its = all.emplace_back();
                if (word == "plain") continue;
                if (word.size() != 64 || sodium_hex2bin(its.secret.data(), 32, word.data(), 64,
                                                        nullptr, nullptr, nullptr) != 0)
                    throw denied(
                        where + ", line " + std::to_string(number) +
                        ": a key is 64 hex digits (openssl rand -hex 32) or `plain`, in ASCII");
                std::array<unsigned char, 16> id{};
                crypto_generichash(id.data(), id.size(), nullptr, 0, its.secret.data(), 32);
                its.id.assign(id.begin(), id.begin() + id_bytes);
            }
        }
        if (all.empty()) throw denied(where + " has no key");
        return all;
    }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::size_t id_bytes = 8, before = id_bytes + 24, tag_bytes = 16;
    static constexpr std::size_t max_file_bytes = std::size_t{64} << 10U;

    static storage::store_error denied(const std::string& what) {
        return {storage::store_error::cause::denied, what};
    }
    static storage::store_error forged() {
        return {storage::store_error::cause::corrupt,
                "it was changed, or stored under another name"};
    }
    static const unsigned char* raw(std::string_view text) {
        return reinterpret_cast<const unsigned char*>(text.data());
    }
    static unsigned char* raw(std::string& text) {
        return reinterpret_cast<unsigned char*>(text.data());
    }

    /// A failure is not bridged with the old keys: the first of them may be about to be dropped.
    void load() {
        const auto began = clock::now();
        std::string text;
        if (!from_.file.empty()) {
            std::error_code unknown;
            const bool is_file = std::filesystem::is_regular_file(from_.file, unknown);
            auto read =
                is_file ? detail::small_file(from_.file) : std::unexpected(detail::no_small_file);
            if (!read) throw denied("cannot read " + where_ + ": " + std::string(read.error()));
            text = std::move(*read);
        } else if (const char* value = std::getenv(from_.variable.c_str())) { // NOLINT(*-mt-unsafe)
            text = value;
        }
        keys_ = parse(text, where_);
        loaded_ = began;
    }
    bool is_due() const {
        return std::chrono::floor<std::chrono::milliseconds>(clock::now() - loaded_) >=
               from_.reload;
    }
    key first() {
        const std::lock_guard held(guard_);
        if (is_due()) load();
        return keys_.front();
    }
    key find(std::string_view id) {
        const std::lock_guard held(guard_);
        const auto found = [&] { return std::ranges::find(keys_, id, &key::id); };
        if (is_due() || found() == keys_.end()) load(); // another process may have read it earlier
        if (found() != keys_.end()) return *found();
        throw denied(id.empty() ? "it is not encrypted: add `plain` to " + where_ + " to allow that"
                                : "it is encrypted with a key that is not in " + where_);
    }

    key_source from_;
    std::string where_;
    std::mutex guard_;
    std::vector<key> keys_;
    clock::time_point loaded_;
};

} // namespace detail

/// XChaCha20-Poly1305 of libsodium, for codec::keys. Throws storage::store_error without keys.
inline std::shared_ptr<key_ring> sodium_keys(key_source from) {
    return std::make_shared<detail::sodium_ring>(std::move(from));
}

} // namespace joinery::extras
