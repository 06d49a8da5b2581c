// SPDX-License-Identifier: Apache-2.0
// A shopping list that is edited offline and synced over HTTP; see docs/core/sync.md.
#include <joinery/crdt/or_set.hpp>
#include <joinery/gossip/stored_document.hpp>
#include <joinery/storage/file_backend.hpp>

#include <httplib.h>

#include <fstream>
#include <iostream>
#include <mutex>
#include <thread>

using namespace joinery;
using list = crdt::or_set<std::string>;
using document = gossip::stored_document<list>;

auto as_bytes(const std::string& text) { return std::as_bytes(std::span(text)); }
std::string as_text(const std::vector<std::byte>& bytes) {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// cpp-httplib limits a body only if it is plain and states its length.
auto require_plain_body(const httplib::Request& request, httplib::Response& response) {
    using enum httplib::Server::HandlerResponse;
    const bool is_encoded =
        request.has_header("Transfer-Encoding") || request.has_header("Content-Encoding");
    const bool needs_length =
        request.method != "GET" && request.method != "HEAD" && request.method != "DELETE";
    if (!is_encoded && (!needs_length || request.has_header("Content-Length"))) return Unhandled;
    response.status = 411;
    return Handled;
}

void serve(document& doc, int port) {
    std::mutex mutex;
    httplib::Server http;
    // The default, SO_REUSEPORT, would let a second process share the port unnoticed.
    http.set_socket_options([](int socket) {
        const int yes = 1;
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    http.set_payload_max_length(1 << 20).set_pre_routing_handler(require_plain_body);
    http.Post("/sync", [&](const httplib::Request& request, httplib::Response& response) {
        const std::lock_guard lock(mutex);
        response.body = as_text(doc.answer(as_bytes(request.body)));
    });
    if (!http.listen("127.0.0.1", port)) throw std::runtime_error("cannot listen on that port");
}

// `server` is PORT, or PORT/NAME if it has many lists, like example 30.
bool sync_with(document& doc, const std::string& server) {
    std::size_t digits = 0;
    httplib::Client http("127.0.0.1", std::stoi(server, &digits));
    const std::string path = server.substr(digits) + "/sync";
    const auto post = [&](const std::vector<std::byte>& request) {
        for (int attempt = 0; attempt < 25; ++attempt) { // a request is safe to repeat
            const auto reply = http.Post(path, as_text(request), "application/octet-stream");
            if (reply && reply->status == 200) return reply->body;
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
        }
        throw std::runtime_error("the server does not answer");
    };
    auto session = doc.sync();
    while (const auto request = session.request()) session.receive(as_bytes(post(*request)));
    if (session.status() != gossip::sync_status::done) std::cerr << session.reason() << '\n';
    return session.status() == gossip::sync_status::done;
}

struct device_file { // up to release 0.8, FILE held this on a device, and a list on the server
    BOOST_HANA_DEFINE_STRUCT(device_file, (std::uint64_t, incarnation), (std::uint64_t, saves),
                             (list, items));
};
void import_file(document& doc, const std::string& file, bool is_server) {
    if (!std::filesystem::exists(file)) return;
    std::ifstream in(file, std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(in), {});
    doc.merge(is_server ? wire::decode<list>(as_bytes(bytes))
                        : wire::decode<device_file>(as_bytes(bytes)).items);
}

int main(int argc, char** argv) try {
    const std::string verb = argc > 3 ? argv[argc - 2] : "";
    const bool is_server = argc == 4 && verb == "serve";
    if (!is_server && !(argc == 5 && (verb == "add" || verb == "remove" || verb == "sync")))
        throw std::runtime_error("usage: FILE serve PORT, or FILE LEASE (add ITEM | remove ITEM | "
                                 "sync PORT[/NAME])\n"
                                 "The list is in FILE.d. Keep LEASE.d out of backups.");
    const std::string file = argv[1], what = argv[argc - 1];
    storage::any_backend folder = storage::file_backend{file + ".d"}, id_cache;
    if (!is_server) id_cache = storage::file_backend{std::string(argv[2]) + ".d"};
    document doc(std::move(folder), gossip::sync_options{}, std::move(id_cache));
    if (doc.torn_bytes() != 0) std::cerr << "dropped an incomplete write of an earlier run\n";
    import_file(doc, file, is_server);

    if (is_server) serve(doc, std::stoi(what));
    if (verb == "add") doc.update([&](list& all, auto id) { return all.add(id, what); });
    if (verb == "remove") doc.update([&](list& all, auto id) { return all.remove(id, what); });
    const bool has_failed = verb == "sync" && !sync_with(doc, what);
    for (const std::string& item : doc.state().elements()) std::cout << item << '\n';
    return has_failed ? 1 : 0;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
