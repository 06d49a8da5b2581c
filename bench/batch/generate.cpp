// SPDX-License-Identifier: Apache-2.0
// Writes inputs with lines as applications log them. The same on every run.
#include "../flink/sales.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::uint64_t start_ms = 1'700'000'000'000;

std::string time_text(std::uint64_t ms, const char* pattern) {
    const auto seconds = static_cast<std::time_t>(ms / 1000);
    std::tm parts{};
    gmtime_r(&seconds, &parts);
    std::array<char, 40> text{};
    return {text.data(), std::strftime(text.data(), text.size(), pattern, &parts)};
}

std::string iso_time(std::uint64_t ms) {
    return time_text(ms, "%FT%T.") + std::to_string(1000 + ms % 1000).substr(1);
}

/// An ISO time, one of 100,000 UUIDs, and cents; a millisecond apart.
void write_sale(std::ostream& out, std::uint64_t i, std::mt19937_64& random, const char* quote) {
    const std::uint64_t key = 10'000'000 + random() % 100'000;
    out << quote << iso_time(start_ms + i) << quote << ',' << quote << key << "-7f3a-4c1d-9e52-a1b2"
        << key << quote << ',' << 1 + random() % 9999 << '\n';
}

/// A hundred requests a second.
void write_request(std::ostream& out, std::uint64_t i, std::mt19937_64& random, bool as_json) {
    constexpr std::array unusual{204, 301, 302, 304, 400, 403, 404, 500, 502};
    constexpr std::array folders{"/products/", "/api/v2/orders/", "/static/img/", "/search?q="};
    constexpr std::array agents{
        "Mozilla/5.0 (X11; Linux x86_64; rv:120.0) Gecko/20100101 Firefox/120.0",
        "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) "
        "Chrome/119.0.0.0 Safari/537.36",
        "curl/8.4.0"};
    const auto one_of = [&](const auto& all) { return all[random() % all.size()]; };

    const std::uint64_t ms = start_ms + 10 * i;
    const std::string client = "203.0.113." + std::to_string(random() % 256);
    const char* method = random() % 8 == 0 ? "POST" : "GET";
    std::string path = one_of(folders);
    path += std::to_string(random() % 50'000);
    const int status = random() % 5 == 0 ? one_of(unusual) : 200;
    const std::uint64_t bytes = random() % 60'000;
    const char* referer = random() % 2 == 0 ? "-" : "https://shop.example/products";
    const char* agent = one_of(agents);
    if (as_json)
        out << R"({"time":")" << iso_time(ms) << R"(Z","client":")" << client << R"(","method":")"
            << method << R"(","path":")" << path << R"(","status":)" << status << R"(,"bytes":)"
            << bytes << R"(,"referer":")" << referer << R"(","agent":")" << agent << "\"}\n";
    else
        out << client << " - - [" << time_text(ms, "%d/%b/%Y:%T +0000") << "] \"" << method << ' '
            << path << " HTTP/1.1\" " << status << ' ' << bytes << " \"" << referer << "\" \""
            << agent << "\"\n";
}

} // namespace

int main(int argc, char** argv) try {
    const std::string_view kind = argc == 4 ? argv[3] : "";
    const bool is_sale = kind == "long" || kind == "quoted";
    if (!is_sale && kind != "nginx" && kind != "json")
        throw std::invalid_argument("Usage: generate FOLDER LINES long|quoted|nginx|json");
    const std::uint64_t lines = std::stoull(argv[2]);

    std::filesystem::create_directories(argv[1]);
    std::vector<std::ofstream> files;
    for (const auto& path : sales::files_in(argv[1])) files.emplace_back(path);
    std::mt19937_64 random(1);
    for (std::uint64_t i = 0; i < lines; ++i) {
        std::ofstream& out = files[i % sales::partitions];
        if (is_sale)
            write_sale(out, i, random, kind == "quoted" ? "\"" : "");
        else
            write_request(out, i, random, kind == "json");
    }
    for (auto& each : files)
        if (!each.flush()) throw std::runtime_error(std::string("cannot write into ") + argv[1]);
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
