// SPDX-License-Identifier: Apache-2.0
// Any requests to a document, and any replies to a session. The input is the number of a scene, and
// messages without their checksums.
#include "sync_scene.hpp"
#include "target.hpp"

#include <array>

namespace sync_target {

using namespace sync_devices;
namespace detail = gossip::detail;
using fuzz::require;
using fuzz::sync_scene;

sync_scene scene_of(fuzz::source& input) {
    static const std::array all{sync_scene(0), sync_scene(1), sync_scene(2), sync_scene(3),
                                sync_scene(4)};
    return all[input.below(all.size())];
}

template <class Message>
bytes sealed(fuzz::view body) {
    wire::writer w;
    w.raw(body);
    w.fixed32(detail::sync_checksum<Message>(body));
    return w.take();
}

/// Calls f(accept), which gives the document one message, and returns one in turn.
template <class F>
void check_step(const sync_scene::document& local, const gossip::sync_options& options, F f) {
    app expected = local.state();
    int calls = 0;
    const auto accept = [&](const app& news) {
        require(++calls == 1, "accept is called once");
        crdt::merge(expected, news);
        return true;
    };
    std::size_t sent = 0;
    const std::size_t peak = memory::peak_of([&] { sent = f(accept).size(); });
    require(peak <= 8 * options.limits.max_memory, "bounded memory");
    require(sent <= options.max_message + options.max_entry, "a bounded message");
    require(local.state() == expected, "only what accept has seen is merged");
}

void check_index(const sync_scene::document& local) {
    const sync_scene::document loaded(wire::decode<app>(wire::encode(local.state())));
    require(loaded.fingerprint() == local.fingerprint(), "the index follows the state");
}

void run_server(const std::uint8_t* data, std::size_t size) {
    fuzz::source input(std::as_bytes(std::span(data, size)));
    sync_scene scene = scene_of(input);
    const wire::digest before = scene.server.fingerprint();
    for (int i = 0; i < 12 && !input.empty(); ++i) {
        const bytes request = sealed<detail::sync_request>(input.part());
        check_step(scene.server, scene.options,
                   [&](auto accept) { return scene.server.answer(request, accept); });
    }
    if (scene.server.fingerprint() == before) return;
    check_index(scene.server);
    sync_scene::document fresh;
    gossip::sync_session session(fresh, sync_scene::session_seed);
    while (const auto request = session.request()) session.receive(scene.server.answer(*request));
    require(fresh.state() == scene.server.state(), "another client can still sync");
}

/// The real server answers in place of an empty message.
void run_client(const std::uint8_t* data, std::size_t size) {
    fuzz::source input(std::as_bytes(std::span(data, size)));
    sync_scene scene = scene_of(input);
    gossip::sync_session session(scene.client, sync_scene::session_seed);
    while (const auto request = session.request()) {
        const fuzz::view body = input.part();
        const bytes reply =
            body.empty() ? scene.server.answer(*request) : sealed<detail::sync_reply>(body);
        check_step(scene.client, scene.options, [&](auto accept) {
            session.receive(reply, accept);
            return session.request().value_or(bytes());
        });
    }
    check_index(scene.client);
}

const fuzz::target server_target("sync_server", run_server);
const fuzz::target client_target("sync_client", run_client);

} // namespace sync_target
