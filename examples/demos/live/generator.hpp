// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/failure.hpp"

#include <joinery/gossip/random.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>
#include <zlib.h>

namespace live {

// Seconds since 1970 as strftime writes them in UTC.
inline std::string utc(std::int64_t seconds, const char* format) {
    const std::time_t time = seconds;
    std::tm parts{};
    std::array<char, 64> text{};
    ::gmtime_r(&time, &parts);
    return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

inline std::int64_t wall_ms() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

// A web server with its logrotate. A few of its lines are no requests, or come an hour late.
class generator {
public:
    enum class format { nginx, apache }; // the first one's `combined`, the second one's `common`

    generator(std::filesystem::path folder, format kind, std::uint64_t seed)
        : folder_(std::move(folder)), format_(kind), chance_(seed) {
        std::filesystem::create_directories(folder_);
        append("");
    }

    std::string pattern() const { return log("*").string(); }
    std::int64_t last_second() const { return last_second_; } // of a punctual request
    std::uint64_t bad() const { return bad_; }
    std::uint64_t late() const { return late_; }

    // Writes the requests since the last call: 500 a second, in waves.
    void write() {
        const std::int64_t now = wall_ms();
        const auto elapsed = std::clamp<std::int64_t>(now - std::exchange(last_, now), 0, 200);
        due_ +=
            static_cast<double>(elapsed) * (0.5 + 0.3 * std::sin(static_cast<double>(now) / 3e3));
        std::string text;
        for (; due_ >= 1; --due_) text += line(now / 1000) + '\n';
        append(text);
    }

    // As logrotate does with delaycompress: access.log, access.log.1, access.log.2.gz and so on.
    void rotate() {
        const auto packed = [&](int n) { return log("." + std::to_string(n) + ".gz"); };
        for (int n = rotations_; n >= 2; --n) std::filesystem::rename(packed(n), packed(n + 1));
        if (rotations_++ > 0) compress(log(".1"), packed(2));
        std::filesystem::rename(log(""), log(".1"));
        append("");
    }

private:
    std::filesystem::path log(const std::string& suffix) const {
        return folder_ / ("access.log" + suffix);
    }

    std::string line(std::int64_t second) {
        static constexpr std::array paths{"/",
                                          "/search",
                                          "/cart",
                                          "/shop/tea",
                                          "/logo.png",
                                          "/login",
                                          "/<script>alert(1)</script>",
                                          "/help"};
        static constexpr std::array statuses{"200", "200", "200", "200", "304", "404", "502"};
        // The lesser of two draws favours the first ones.
        const auto pick = [&](const auto& all) {
            return std::string(all[std::min(chance_.below(all.size()), chance_.below(all.size()))]);
        };
        if (++lines_ % 1000 == 700) return "PHP Warning: line " + std::to_string(++bad_);
        const bool is_late = lines_ % 1000 == 300;
        late_ += is_late ? 1U : 0U;
        if (!is_late) last_second_ = second;
        const std::uint64_t client = chance_.below(2000);
        std::string text = "10.0." + std::to_string(client / 250) + "." +
                           std::to_string(1 + client % 250) + " - - " +
                           utc(second - (is_late ? 3600 : 0), "[%d/%b/%Y:%H:%M:%S +0000]");
        text += " \"GET " + pick(paths) + " HTTP/1.1\" ";
        text += pick(statuses) + " ";
        text += std::to_string(200 + chance_.below(20'000));
        return format_ == format::nginx ? text + R"( "-" "Mozilla/5.0")" : text;
    }

    void append(const std::string& text) const {
        std::ofstream out(log(""), std::ios::app);
        if (!(out << text << std::flush))
            throw cluster::failure("cannot write " + log("").string());
    }

    static void compress(const std::filesystem::path& from, const std::filesystem::path& to) {
        std::ifstream in(from);
        const std::string text(std::istreambuf_iterator<char>(in), {});
        ::gzFile out = ::gzopen(to.c_str(), "wb");
        ::gzfwrite(text.data(), 1, text.size(), out);
        if (::gzclose(out) != Z_OK) throw cluster::failure("cannot write " + to.string());
        std::filesystem::last_write_time(to, std::filesystem::last_write_time(from));
        std::filesystem::remove(from);
    }

    std::filesystem::path folder_;
    format format_;
    joinery::gossip::random chance_;
    std::int64_t last_ = wall_ms();
    std::int64_t last_second_ = 0;
    double due_ = 0; // lines
    int rotations_ = 0;
    std::uint64_t lines_ = 0;
    std::uint64_t bad_ = 0;
    std::uint64_t late_ = 0;
};

} // namespace live
