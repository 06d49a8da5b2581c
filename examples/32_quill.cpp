// SPDX-License-Identifier: Apache-2.0
// The editor Quill on a crdt::rich_text; see docs/core/rich-text.md. Each browser tab has a replica
// in this process, and 32_quill/binding.js is its other half. Nobody signs in and nothing is
// stored, so it stays on the loopback. After scripts/setup, run this and open the address twice:
//
//     joinery_example_32_quill examples/32_quill build/quill/node_modules/quill/dist
#include <joinery/crdt/rich_text.hpp>
#include <joinery/wire.hpp>

#include <boost/json/src.hpp>
#include <httplib.h>

#include <chrono>
#include <iostream>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;
namespace json = boost::json;
using crdt::utf16; // what JavaScript counts
using std::chrono::steady_clock;

crdt::mark_end end_of(std::string_view name) {
    return name == "bold" || name == "italic" ? crdt::mark_end::grows : crdt::mark_end::stays;
}

json::object to_json(const crdt::text_span& span) {
    return {{"offset", span.offset},
            {"size", span.size},
            {"text", span.text},
            {"marks", json::value_from(span.marks)}};
}

json::array spans_of(const crdt::rich_text& text) {
    json::array spans;
    for (const crdt::text_span& span : text.spans<utf16>()) spans.push_back(to_json(span));
    return spans;
}

// The replica of one tab.
struct replica {
    crdt::rich_text text;
    crdt::replica_id self = crdt::replica_id::fresh();
    std::vector<std::vector<std::byte>> inbox{}; // the deltas of other replicas
    steady_clock::time_point last_seen = steady_clock::now();

    // Applies the operations of a Quill delta, and joins what they change into `delta`.
    void edit(const json::array& operations, crdt::rich_text& delta) {
        std::size_t at = 0;
        for (const json::value& each : operations) {
            const json::object& operation = each.as_object();
            const json::value* attributes = operation.if_contains("attributes");
            const json::object marks = attributes ? attributes->as_object() : json::object();
            if (const json::value* erased = operation.if_contains("delete")) {
                delta.merge(text.erase(self, utf16{at}, utf16{erased->to_number<std::size_t>()}));
            } else if (const json::value* letters = operation.if_contains("insert")) {
                at += insert(at, letters->as_string(), marks, delta);
            } else {
                const auto size = operation.at("retain").to_number<std::size_t>();
                format(at, size, marks, delta);
                at += size;
            }
        }
    }

    // Merges the inbox, and returns the splices and spans that the tab must apply, in order.
    json::array receive() {
        json::array changes;
        const auto on_splice = [&](const crdt::splice& splice) {
            changes.push_back({{"offset", splice.offset},
                               {"erased", splice.erased},
                               {"inserted", splice.inserted}});
        };
        const auto on_span = [&](const crdt::text_span& span) { changes.push_back(to_json(span)); };
        for (const auto& bytes : std::exchange(inbox, {}))
            text.merge<utf16>(wire::decode<crdt::rich_text>(bytes), on_splice, on_span);
        return changes;
    }

private:
    // A mark whose value is null is removed.
    void format(std::size_t at, std::size_t size, const json::object& marks,
                crdt::rich_text& delta) {
        for (const auto& [name, value] : marks) {
            if (value.is_null())
                delta.merge(text.unmark(self, utf16{at}, utf16{size}, name));
            else
                delta.merge(
                    text.mark(self, utf16{at}, utf16{size}, name, value.as_string(), end_of(name)));
        }
    }

    // New letters inherit marks, but Quill has chosen their format. Only the difference is written.
    std::size_t insert(std::size_t at, std::string_view letters, json::object marks,
                       crdt::rich_text& delta) {
        const std::size_t size_before = text.size<utf16>();
        delta.merge(text.insert(self, utf16{at}, letters));
        const std::size_t size = text.size<utf16>() - size_before;

        const std::vector<crdt::text_span> inserted = text.spans(utf16{at}, utf16{size});
        for (const auto& [name, inherited] : inserted.at(0).marks) {
            json::value& wanted = marks[name]; // null if Quill does not want it
            if (wanted == json::string(inherited)) marks.erase(name);
        }
        format(at, size, marks, delta);
        return size;
    }
};

class editors {
public:
    editors() { text_.insert(crdt::replica_id::fresh(), 0, "\n"); } // Quill's empty document

    json::value spans() const { return spans_of(text_); }

    json::value open() {
        const auto long_ago = steady_clock::now() - 10min;
        std::erase_if(tabs_, [&](const auto& tab) { return tab.second.last_seen < long_ago; });
        const std::string tab = std::to_string(++opened_);
        tabs_.emplace(tab, replica{text_});
        return {{"tab", tab}, {"spans", spans()}};
    }

    // A replica changes only here, and edits before it merges. So the tab's offsets are valid.
    json::value exchange(const json::value& request) {
        const std::string tab(request.at("tab").as_string());
        if (!tabs_.contains(tab)) throw std::runtime_error("This tab has no replica.");
        replica& sender = tabs_.at(tab);
        sender.last_seen = steady_clock::now();
        if (const json::array& operations = request.at("ops").as_array(); !operations.empty()) {
            crdt::rich_text delta;
            try {
                sender.edit(operations, delta);
            } catch (...) { // half an edit must not spread
                tabs_.erase(tab);
                throw;
            }
            broadcast(sender, wire::encode(delta));
        }
        return request.at("hold").as_bool() ? json::array() : sender.receive();
    }

private:
    void broadcast(const replica& sender, const std::vector<std::byte>& bytes) {
        text_.merge(wire::decode<crdt::rich_text>(bytes));
        for (auto& [tab, other] : tabs_)
            if (&other != &sender) other.inbox.push_back(bytes);
    }

    crdt::rich_text text_; // has every delta; a new tab starts from it
    std::map<std::string, replica> tabs_;
    std::size_t opened_ = 0;
};

int main(int argc, char** argv) try {
    httplib::Server http;
    if (argc != 3 || !http.set_mount_point("/quill", argv[2]) ||
        !http.set_mount_point("/", argv[1]))
        throw std::runtime_error("arguments: FOLDER_OF_THE_PAGE FOLDER_OF_QUILL");

    editors all;
    std::mutex mutex;
    const auto reply_with = [&](auto answer) {
        return [&mutex, answer](const httplib::Request& request, httplib::Response& response) {
            const std::scoped_lock lock(mutex);
            try {
                response.set_content(json::serialize(answer(request.body)), "application/json");
            } catch (const std::exception& error) {
                response.status = 400;
                response.set_content(error.what(), "text/plain");
            }
        };
    };
    http.Get("/spans", reply_with([&](auto&) { return all.spans(); }));
    http.Post("/open", reply_with([&](auto&) { return all.open(); }));
    http.Post("/exchange", reply_with([&](auto& body) { return all.exchange(json::parse(body)); }));

    const int port = http.set_tcp_nodelay(true).bind_to_any_port("127.0.0.1");
    if (port < 0) throw std::runtime_error("cannot listen");
    std::cout << "http://127.0.0.1:" << port << '/' << std::endl;
    http.listen_after_bind();
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
