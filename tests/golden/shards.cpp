// SPDX-License-Identifier: Apache-2.0
// The messages of shards, the entries of its log, and a segment.
#include <crdt/struct.hpp>
#include <shards/detail/store.hpp>

#include "crdt_types.hpp"
#include "family.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace golden {

namespace of_shards {

using namespace joinery::shards::detail;
using joinery::shards::token;

struct ledger {
    BOOST_HANA_DEFINE_STRUCT(ledger, (crdt::g_set<std::uint32_t>, notes));
    static constexpr std::string_view schema_name = "ledger";
    bool operator==(const ledger&) const = default;
};
struct life {
    crdt::replica_id id = {};
    static auto parts(auto& m) { return std::tie(m.id); }
};

template <class Part>
std::string shown(const Part& part) {
    return show(part);
}
std::string shown(std::string_view text) { return json_text(text); }
std::string shown(bytes_view all) { return json_text(hex(all)); }
std::string shown(const token& its) {
    if (its.more_count == 0) return listed({show(its.shard), show(its.writer), show(its.number)});
    const auto more = more_dots(its);
    return listed({show(its.shard), show(its.writer), show(its.number),
                   show(std::vector(more.begin(), more.end()))});
}
std::string shown(const layout& its) {
    return listed({show(its.shards), show(its.replicas), show(its.state_type)});
}

template <class Body>
bytes parts_of(const Body& body) {
    wire::writer w;
    write_parts(w, body);
    return w.take();
}
/// Messages and entries have the same form: a kind, a length and the parts.
template <auto Kind, class Body>
bytes encoded(const Body& body) {
    wire::writer w;
    put(w, static_cast<entry>(Kind), body);
    return w.take();
}
template <auto Kind, class Body>
std::optional<Body> decoded(bytes_view in, wire::error& why) {
    wire::reader r(in);
    const bool is_kind = r.u8() == static_cast<std::uint8_t>(Kind);
    const bytes_view body = r.raw(r.length());
    Body found;
    if (is_kind && r.ok() && r.left() == 0 && joinery::shards::detail::decode(body, found))
        return found;
    why = {wire::errc::bad_value, 0};
    return std::nullopt;
}
template <auto Kind, class Body>
void add(family& all, const std::string& type, const Body& body) {
    codec how{"shards." + type,
              [](bytes_view in, wire::error& why) -> std::optional<bytes> {
                  const auto found = decoded<Kind, Body>(in, why);
                  return found ? std::optional(encoded<Kind>(*found)) : std::nullopt;
              },
              [](bytes_view in) {
                  wire::error why;
                  const Body found = decoded<Kind, Body>(in, why).value_or(Body{});
                  return std::apply([](const auto&... part) { return listed({shown(part)...}); },
                                    Body::parts(found));
              }};
    how.framed = false;
    all.add(how, encoded<Kind>(body));
}

using entries = std::vector<std::pair<entry, bytes>>;

/// Segment 1, with one block, as the log writes it.
bytes segment_of(const layout& its, const entries& all) {
    environment env{{}, its, nullptr, joinery::gossip::random(1)};
    joinery::shards::detail::log written(env);
    for (const auto& [what, body] : all) written.add(what, body);
    return written.poll().value_or(joinery::storage::store_request{}).bytes;
}
entries entries_of(bytes_view in) {
    entries all;
    const auto keep = [&](entry what, bytes_view body) {
        all.emplace_back(what, bytes(body.begin(), body.end()));
    };
    return read_segment(1, in, keep).end == log_end::whole ? all : entries();
}
void add_segment(family& all, const bytes& encoding) {
    codec how{"shards.segment",
              [](bytes_view in, wire::error& why) -> std::optional<bytes> {
                  const entries found = entries_of(in);
                  segment_header header;
                  if (!found.empty() && joinery::shards::detail::decode(found[0].second, header))
                      return segment_of(header.layout, {found.begin() + 1, found.end()});
                  why = {wire::errc::bad_value, 0};
                  return std::nullopt;
              },
              [](bytes_view in) {
                  return each_of(entries_of(in), [](const auto& each) {
                      return listed({show(each.first), json_text(hex(each.second))});
                  });
              }};
    how.framed = false;
    all.add(how, encoding);
}

family made() {
    using joinery::shards::grade, joinery::shards::outcome, joinery::shards::reason;
    constexpr crdt::replica_id founder{0xf1}, writer{0x51};
    causal_context base, context;
    base.add({founder, 1});
    context = base;
    for (const std::uint64_t number : {1U, 2U, 300U}) context.add({writer, number});
    ledger one;
    one.notes.add(writer, 7);
    const bytes state = wire::encode_nested(one), body = from_hex("0102");
    bytes spaces = parts_of(space_entry{"a", {{writer, 300}}, content::state, state});
    for (const std::byte each : parts_of(space_entry{"b", {{writer, 2}}, content::tombstone}))
        spaces.push_back(each);
    const change write{0, {writer, 301}, base, "a", content::state, state};
    const change erasure{0, {writer, 302}, {}, "c", content::tombstone};
    const answer whole{0, {}, context, spaces};
    const layout its{4096, 3, wire::type_id<ledger>()};

    family all("shards");
    add<kind::ping>(all, "ping", bare<kind::ping>{});
    add<kind::pong>(all, "pong", bare<kind::pong>{});
    add<kind::goodbye>(all, "goodbye", bare<kind::goodbye>{});
    add<kind::request>(all, "request",
                       request{1,
                               verb::command,
                               {},
                               "a",
                               70'000,
                               body,
                               grade::complete,
                               {0, writer, 2},
                               2,
                               true,
                               5000});
    add<kind::request>(all, "request", request{2, verb::fold, {0, 4095}, {}, 9});
    add<kind::reply>(all, "reply",
                     reply{1, outcome::done, reason::none, grade::current, {0, writer, 301}});
    add<kind::reply>(
        all, "reply",
        reply{2, outcome::done, reason::unavailable, grade::partial, {}, body, {2, 255}});
    add<kind::push>(all, "push", push{300, parts_of(write)});
    add<kind::ack>(all, "ack", ack{300, verdict::lacks_dots});
    add<kind::report>(all, "report", report{0, context, 1000, 9});
    add<kind::confirm>(all, "confirm", confirm{0, 9});
    add<kind::pull>(all, "pull", pull{0, base});
    add<kind::answer>(all, "answer", answer{0, base, context, spaces});
    add<kind::digest>(all, "digest", digest{0, 0xfedcba9876543210, 5});
    const token seen{7, writer, 300, 1, {{{founder, 2}}}};
    add<kind::hello>(all, "hello", hello{1'800'000'000'000});
    add<kind::extended_request>(
        all, "extended_request",
        extended_request{
            {.tag = 3, .name = "a", .after = seen, .preferred = {{writer, 2}}, .rank = 9}});
    add<kind::reply>(all, "reply",
                     reply{3, outcome::done, reason::none, grade::current, seen, state});
    add<kind::missed>(all, "missed", bare<kind::missed>{});
    add<kind::refresh>(all, "refresh", refresh{9});
    add<kind::refreshed>(all, "refreshed", refreshed{{9}});
    add<kind::load>(all, "load", load{2500, 9, 40});
    add<kind::spare>(all, "spare", spare{7, {writer, 300}});
    add<entry::header>(all, "log.header", segment_header{format_version, its, 2, 1000});
    add<entry::life>(all, "log.life", life{founder});
    add<entry::change>(all, "log.change", write);
    add<entry::own_change>(all, "log.own_change", erasure);
    add<entry::answer>(all, "log.answer", whole);
    add<entry::image>(all, "log.image", image{writer, 300, whole});
    add<entry::drop>(all, "log.drop", dropped{0, context});
    add_segment(all, segment_of({1, 1, its.state_type},
                                {{entry::life, parts_of(life{founder})},
                                 {entry::answer, parts_of(whole)},
                                 {entry::drop, parts_of(dropped{0, context})},
                                 {entry::image, parts_of(image{writer, 300, whole})},
                                 {entry::change, parts_of(write)},
                                 {entry::own_change, parts_of(erasure)}}));
    return all;
}

} // namespace of_shards

family shards_family() { return of_shards::made(); }

} // namespace golden
