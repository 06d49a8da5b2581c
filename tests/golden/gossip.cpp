// SPDX-License-Identifier: Apache-2.0
#include <gossip/detail/datagram/greeting.hpp>
#include <gossip/detail/datagram/link.hpp>
#include <gossip/detail/datagram/message.hpp>
#include <gossip/detail/flow/send_window.hpp>
#include <gossip/detail/membership/member_message.hpp>
#include <gossip/detail/transfer/transfer_message.hpp>
#include <gossip/engine.hpp>
#include <merkle/index.hpp>
#include <merkle/reconciler.hpp>
#include <merkle/responder.hpp>

#include "causal_types.hpp"
#include "family.hpp"

namespace golden {

namespace gossip = joinery::gossip;
namespace detail = joinery::gossip::detail;
namespace merkle = joinery::merkle;

namespace {

std::string show_bytes(detail::bytes_view all) { return json_text(hex(all)); }

std::string show_ranges(const std::vector<detail::item_range>& all) {
    return each_of(all, [](const detail::item_range& r) {
        return listed({show(r.origin), show(r.lo), show(r.hi)});
    });
}
std::string show_versions(std::span<const detail::entry_version> all) {
    return each_of(all, [](const auto& e) { return listed({show(e.id), show(e.version)}); });
}

std::string shown(const detail::standing& s) {
    return object({{"flags", show(s.flags)}, {"root", show(s.root)}, {"context", show(s.context)}});
}
std::string shown(const detail::digest_message& m) {
    return object({{"standing", shown(m.stand)}, {"adverts", show_ranges(m.adverts)}});
}
std::string shown(const detail::advert_message& m) {
    return object({{"adverts", show_ranges(m.adverts)}});
}
std::string shown(const detail::pull_message& m) {
    return object({{"tries", show(m.tries)}, {"ranges", show_ranges(m.ranges)}});
}
std::string shown(const detail::items_message& m) {
    return object({{"items", each_of(m.items, [](const detail::item& i) {
                        return listed(
                            {show(i.key.origin), show(i.key.sequence), show_bytes(i.bytes)});
                    })}});
}
template <detail::kind Of>
std::string shown(const detail::session_message<Of>& m) {
    return object({{"field", show(m.field)}, {"frame", show_bytes(m.frame)}});
}
std::string shown(const detail::differences_message& m) {
    return object(
        {{"field", show(m.field)}, {"salt", show(m.salt)}, {"entries", show_versions(m.entries)}});
}
std::string shown(const detail::ask_message& m) {
    return object({{"ids", show(m.ids)}, {"held", show_bytes(m.held)}});
}
std::string shown(const detail::answer_message& m) {
    return object({{"part", show_bytes(m.part)}});
}
// The longer forms of these two. Cut short, they are the ones above.
struct ask_by_entry : detail::ask_message {
    void read(wire::reader& r) {
        ask_message::read(r);
        if (held_by_entry.empty()) r.fail(wire::errc::truncated);
    }
};
struct guarded_answer : detail::answer_message {
    void read(wire::reader& r) {
        answer_message::read(r);
        if (guard.empty()) r.fail(wire::errc::truncated);
    }
};
std::string shown(const ask_by_entry& m) {
    std::string each;
    for (const auto dots : m.held_by_entry) each += (each.empty() ? "" : ", ") + show_bytes(dots);
    return object(
        {{"ids", show(m.ids)}, {"held", "[" + each + "]"}, {"max_blob", show(m.max_blob)}});
}
std::string shown(const guarded_answer& m) {
    return object({{"part", show_bytes(m.part)}, {"guard", show_bytes(m.guard)}});
}
std::string shown(const detail::context_message& m) {
    return object({{"field", show(m.field)}, {"root", show(m.root)}, {"part", show_bytes(m.part)}});
}
std::string shown(const detail::fields_message& m) {
    return object({{"salt", show(m.salt)}, {"fields", each_of(m.fields, [](const auto& f) {
                                                return listed(
                                                    {show(f.id), show(f.root), show(f.context)});
                                            })}});
}
std::string shown(const detail::offer_message& m) {
    return object({{"digest", show(m.digest)}, {"length", show(m.length)}});
}
std::string shown(const detail::want_message& m) {
    return object({{"digest", show(m.digest)}, {"ranges", each_of(m.ranges, [](const auto& r) {
                                                    return listed({show(r.offset), show(r.length)});
                                                })}});
}
std::string shown(const detail::piece_message& m) {
    return object(
        {{"digest", show(m.digest)}, {"offset", show(m.offset)}, {"bytes", show_bytes(m.bytes)}});
}

std::string shown(const detail::about_me_message& m) {
    return object({{"nonce", show(m.nonce)},
                   {"id", show(m.id)},
                   {"first", show(m.first)},
                   {"last", show(m.last)}});
}
std::string shown(const detail::about_you_message& m) {
    return object(
        {{"nonce", show(m.nonce)}, {"number", show(m.number)}, {"missing", show(m.missing)}});
}

std::string shown(const detail::flow_probe& m) {
    return object({{"sent", show(m.sent)}, {"time", show(m.time_us)}});
}
std::string shown(const detail::flow_report& m) {
    return object({{"sent", show(m.probe.sent)},
                   {"time", show(m.probe.time_us)},
                   {"missing", show(m.missing)}});
}
std::string shown(const detail::state_request& m) {
    const auto range = [](const auto& r) { return listed({show(r.offset), show(r.length)}); };
    return object({{"nonce", show(m.nonce)},
                   {"idle", show(m.is_idle)},
                   {"max_record", show(m.max_record)},
                   {"next", show(m.next)},
                   {"seen", show(m.seen)},
                   {"missing", each_of(m.missing, range)}});
}
std::string shown(const detail::state_chunk& m) {
    return object({{"nonce", show(m.nonce)},
                   {"serial", show(m.serial)},
                   {"number", show(m.number)},
                   {"index", show(m.index)},
                   {"count", show(m.count)},
                   {"bytes", show_bytes(m.bytes)}});
}

// Pings here are those of membership alone, and acks those of an engine.
struct lone_ping : detail::probe_message {
    static constexpr detail::kind of = detail::kind::ping;
};
struct engine_ack : detail::probe_message {
    static constexpr detail::kind of = detail::kind::ack;
    detail::standing stand;

    void write(wire::writer& w) const {
        probe_message::write(w);
        detail::putter{w}.part(stand);
    }
    void read(wire::reader& r) {
        probe_message::read(r);
        detail::getter{r}.part(stand);
    }
};

std::vector<member> members_of(const detail::probe_message& m) {
    std::vector<member> all{{"flags", show(m.flags)},
                            {"nonce", show(m.nonce)},
                            {"has", show(m.has)},
                            {"roster", show(m.roster)}};
    if (m.words)
        all.emplace_back("words", object({{"version", show(m.words->version)},
                                          {"left", show(m.words->left)},
                                          {"waits", show(m.words->waits)},
                                          {"incarnation", show(m.words->incarnation)},
                                          {"schema", show(m.words->schema)},
                                          {"name", json_text(m.words->name)},
                                          {"zone", json_text(m.words->zone)},
                                          {"metadata", show_bytes(m.words->metadata)}}));
    return all;
}
std::string shown(const lone_ping& m) { return object(members_of(m)); }
std::string shown(const engine_ack& m) {
    auto all = members_of(m);
    all.emplace_back("standing", shown(m.stand));
    return object(all);
}
std::string shown(const detail::carry_message& m) {
    return object({{"run", show(m.run)},
                   {"address", json_text(m.address)},
                   {"datagram", show_bytes(m.datagram)}});
}
std::string shown(const detail::carried_message& m) {
    return object({{"datagram", show_bytes(m.datagram)}});
}
std::string show_hints(const std::vector<detail::hint>& all) {
    return each_of(all, [](const detail::hint& h) {
        return listed({show(h.run), show(static_cast<std::uint8_t>(h.is)), json_text(h.address)});
    });
}
std::string shown(const detail::hints_message& m) {
    return object({{"hints", show_hints(m.hints)}});
}
std::string shown(const detail::sync_message& m) {
    return object({{"from", show(m.from)}, {"after", show(m.after)}, {"sums", show(m.sums)}});
}
std::string shown(const detail::page_message& m) {
    return object(
        {{"next", show(m.next)}, {"after", show(m.after)}, {"hints", show_hints(m.hints)}});
}

template <class Message>
std::optional<Message> decoded(std::span<const std::byte> in, wire::error& why) {
    wire::reader r(in);
    if (r.u8() != static_cast<std::uint8_t>(Message::of)) r.fail(wire::errc::wrong_type);
    Message m;
    if (r.ok()) detail::getter{r}.part(m);
    if (r.ok() && r.left() != 0) r.fail(wire::errc::trailing_bytes);
    why = r.error();
    if (!r.ok()) return std::nullopt;
    // the engine's own way to decode must agree
    Message again;
    detail::bytes_view rest;
    const bool agrees = detail::is_membership(Message::of)
                            ? detail::decode_front(in.subspan(1), again, rest) && rest.empty()
                            : detail::decode_body(in.subspan(1), {}, again);
    if (!agrees) why = {wire::errc::bad_value, 0};
    return m;
}

template <class Message>
codec message_codec(const char* type) {
    codec made{type,
               [](std::span<const std::byte> in, wire::error& why) -> std::optional<bytes> {
                   const auto m = decoded<Message>(in, why);
                   if (!m) return std::nullopt;
                   return detail::encode_message(*m);
               },
               [](std::span<const std::byte> in) {
                   wire::error why;
                   return shown(*decoded<Message>(in, why));
               }};
    made.framed = false;
    return made;
}

template <class Message>
void add(family& all, const char* type, const std::vector<Message>& messages) {
    for (const Message& m : messages)
        all.add(message_codec<Message>(type), detail::encode_message(m));
}

// Datagrams of the cluster "golden" with a secret of three bytes, between two processes that have
// given each other these cookies.
const bytes cluster_secret = from_hex("010203");
constexpr std::uint64_t sender_cookie = 0x0123456789abcdef, receiver_cookie = 0xfedcba9876543210;
constexpr std::uint64_t expected_count = 70'000; // the sender's next, as the receiver knows it

const detail::keyring& keys() {
    static const detail::keyring all("golden", cluster_secret, {}, {});
    return all;
}
detail::link link_of(std::uint64_t given, std::uint64_t taken) {
    detail::link made;
    made.agree(keys()[0], given, taken);
    return made;
}
bool is_short(std::span<const std::byte> in) {
    return in.size() < detail::link::head_bytes + detail::link::code_bytes;
}
std::vector<member> cluster_members() {
    return {{"cluster", json_text("golden")}, {"secret", show_bytes(cluster_secret)}};
}
std::string shown_with(std::vector<member> first, const std::vector<member>& more) {
    first.insert(first.end(), more.begin(), more.end());
    return object(first);
}

std::optional<bytes> recode_greeting(std::span<const std::byte> in, wire::error& why) {
    why.code = wire::errc::bad_value;
    if (is_short(in) || !detail::is_greeting(static_cast<detail::kind>(in[0]))) return {};
    const auto said = keys().of(in) ? detail::greeting::read(in) : std::nullopt;
    if (!said) return {};
    return said->sealed(keys()[0], in.size());
}
std::string show_greeting(std::span<const std::byte> in) {
    const auto said = *detail::greeting::read(in);
    std::vector<member> all{{"kind", show(said.what)},
                            {"least", show(said.least)},
                            {"greatest", show(said.greatest)},
                            {"run", show(said.run)},
                            {"nonce", show(said.nonce)}};
    if (said.what == detail::kind::welcome)
        all.insert(all.end(), {{"cookie", show(said.cookie)}, {"next", show(said.next)}});
    all.emplace_back("address", json_text(said.address));
    if (said.of.bytes() >= 4) all.emplace_back("state", show(said.of.state));
    if (said.of.bytes() >= 8) all.emplace_back("accepted_state", show(said.of.accepted_state));
    if (said.of.bytes() >= 12) all.emplace_back("own_label", show(said.of.cluster));
    all.emplace_back("length", show(in.size()));
    return shown_with(cluster_members(), all);
}

/// What a datagram of a link says, to who has received as many as above.
struct linked {
    detail::link::end from;
    std::uint64_t count = 0;
    bytes message;
};
template <bool Whole>
std::optional<linked> opened(std::span<const std::byte> in) {
    if (is_short(in)) return {};
    if (((in[0] & detail::link::whole_flag) != std::byte{0}) != Whole) return {};
    detail::link here = link_of(receiver_cookie, sender_cookie);
    linked made;
    detail::bytes_view body = detail::link::message_in(in);
    if constexpr (Whole) {
        const auto said = detail::link::introduction_in(in);
        if (!said || said->cookie != sender_cookie) return {};
        made.from = {said->run, std::string(said->address)};
        made.count = said->count;
        body = said->message;
    } else {
        here.came.note(expected_count - 1);
        made.from.run = std::uint64_t{detail::link::sender_in(in)} << 32U;
        made.count = here.came.whole(detail::link::count_in(in));
    }
    if (!here.made(in, made.count)) return {};
    made.message.push_back(in[0] & ~detail::link::whole_flag);
    made.message.insert(made.message.end(), body.begin(), body.end());
    return made;
}
template <bool Whole>
bytes sealed(const linked& what) {
    detail::link there = link_of(sender_cookie, receiver_cookie);
    there.heard = !Whole;
    there.skip_to(what.count);
    bytes made(there.size_of(what.from, what.message));
    there.seal(what.from, what.message, made);
    return made;
}
template <bool Whole>
std::optional<bytes> recode_linked(std::span<const std::byte> in, wire::error& why) {
    const auto found = opened<Whole>(in);
    if (found) return sealed<Whole>(*found);
    why.code = wire::errc::bad_value;
    return {};
}
template <bool Whole>
std::string show_linked(std::span<const std::byte> in) {
    const linked found = *opened<Whole>(in);
    std::vector<member> all = cluster_members();
    all.insert(all.end(), {{"sender_cookie", show(sender_cookie)},
                           {"receiver_cookie", show(receiver_cookie)}});
    if (Whole)
        all.insert(all.end(),
                   {{"run", show(found.from.run)}, {"address", show(found.from.address)}});
    else
        all.insert(all.end(),
                   {{"sender", show(found.from.run >> 32U)}, {"expected", show(expected_count)}});
    return shown_with(all, {{"count", show(found.count)}, {"message", show_bytes(found.message)}});
}

const wire::digest one{1, 2}, two{0xffeeddccbbaa9988, 0x1122334455667788};

void add_dissemination(family& all, detail::bytes_view delta) {
    add<detail::digest_message>(all, "message.digest",
                                {{}, {{3, one.lo, two.lo}, {{ada, 1, 1}, {eve, 5, 300}}}});
    add<detail::advert_message>(all, "message.advert", {{}, {{{ada, 1, 1}, {eve, 5, 300}}}});
    add<detail::pull_message>(all, "message.pull", {{}, {2, {{bob, 0, 0}, {ada, 7, 90}}}});
    add<detail::items_message>(all, "message.items", {{}, {{{{ada, 1}, delta}, {{eve, 300}, {}}}}});
    add<detail::offer_message>(all, "message.offer", {{two, 1U << 20U}});
    add<detail::want_message>(all, "message.want", {{two, {{0, 1300}, {2600, 1300}}}});
    add<detail::piece_message>(all, "message.piece", {{two, 2600, delta}});
}

void add_repair(family& all, detail::bytes_view delta) {
    // Frames as merkle::reconciler and merkle::responder make them; the message takes any bytes.
    const wire::keyed_hasher hasher(cluster_secret);
    merkle::keyed_index here(hasher), there(hasher);
    here.set(two.hi, one);
    there.set(two.hi, one);
    there.set(two.lo, two);
    merkle::reconciler<merkle::keyed_index> asking(0x0123456789abcdef);
    asking.start(here);
    const auto question = *asking.poll(here);
    const auto replied = merkle::responder(0xfedcba9876543210).receive(there, question, 5);
    add<detail::question_message>(all, "message.question", {{}, {0xfedcba98, question}});
    add<detail::reply_message>(all, "message.reply", {{}, {0xfedcba98, replied.frames.at(0)}});
    add<detail::differences_message>(all, "message.differences",
                                     {{0xfedcba98, 9, {{5, 0}, {6, 0x55667788}}}});
    add<detail::ask_message>(all, "message.ask", {{{1, two.hi}, {}}, {{7}, delta}});
    add<detail::answer_message>(all, "message.answer", {{delta}});
    const bytes dot = from_hex("01010000000000000001000000");
    add<ask_by_entry>(all, "message.ask_by_entry", {ask_by_entry{{{7, 8}, {}, {dot, dot}, 4096}}});
    add<guarded_answer>(all, "message.guarded_answer", {guarded_answer{{delta, dot}}});
    add<detail::fields_message>(all, "message.fields", {{}, {9, {{7, two.hi, 0}, {8, 1, two.lo}}}});
    add<detail::context_message>(all, "message.context", {{0xfedcba98, one, delta}});
}

void add_replicas(family& all) {
    add<detail::about_me_message>(all, "message.about_me", {{two.hi, eve, 5, 300}});
    add<detail::about_you_message>(all, "message.about_you", {{two.hi, 300, 5}});
}

void add_transfers(family& all, detail::bytes_view delta) {
    add<detail::flow_probe>(all, "message.flow_probe", {{11'200, 0xfedcba98}});
    add<detail::flow_report>(all, "message.flow_report", {{{11'200, 0xfedcba98}, 3}});
    add<detail::state_request>(all, "message.state_request",
                               {{7, 1, 1U << 20U, 300, 340, {{0, 2}, {40, 1U << 14U}}}});
    add<detail::state_chunk>(all, "message.state_chunk", {{7, 341, 300, 1, 24, delta}});
}

void add_membership(family& all) {
    const bytes datagram = from_hex("0102ff");
    const bytes metadata{std::byte{7}};
    const std::vector<detail::hint> hints{{two.hi, {}, "node1:7000"},
                                          {1, detail::hint::state::dead, ""}};
    add<detail::carry_message>(all, "message.carry", {{}, {two.lo, "node1:7000", datagram}});
    add<detail::carried_message>(all, "message.carried", {{}, {datagram}});
    detail::sync_message sums{3, two.hi, {}};
    sums.sums[31] = 0xfedcba98;
    add<detail::sync_message>(all, "message.sync", {{}, sums});

    // Words end where their length says, so that later versions may add to them; and of a hint
    // every number but 0 says that its member is gone.
    const std::size_t canonical = all.codecs.size();
    lone_ping ping;
    ping.flags = lone_ping::says_words | lone_ping::doubts;
    ping.nonce = 0xfedcba98;
    ping.has = 0x1234;
    ping.roster = 0x89abcdef;
    ping.words = {0xfffffffe, false, true, 300, two.lo, "node1", "zone", metadata};
    add<lone_ping>(all, "message.ping", {{}, ping});
    engine_ack ack;
    ack.stand = {detail::standing::quiet, one.lo, two.lo};
    engine_ack goodbye = ack;
    goodbye.flags = engine_ack::says_words;
    goodbye.words = {1, true, false, 0, 0, "node2", "", {}};
    add<engine_ack>(all, "message.ack", {ack, goodbye});
    add<detail::hints_message>(all, "message.hints", {{}, {hints}});
    add<detail::page_message>(all, "message.page", {{32, 0, {}}, {4, two.hi, hints}});
    for (std::size_t i = canonical; i < all.codecs.size(); ++i) all.codecs[i].canonical = false;
}

void add_datagrams(family& all, const bytes& message) {
    codec greeting{"greeting", recode_greeting, show_greeting};
    codec introduction{"introduction", recode_linked<true>, show_linked<true>};
    codec datagram{"datagram", recode_linked<false>, show_linked<false>};
    greeting.framed = introduction.framed = datagram.framed = false;
    detail::greeting said;
    said.run = two.hi;
    said.nonce = ~std::uint64_t{0};
    said.address = "node1:7000";
    all.add(greeting, said.sealed(keys()[0], 100));
    said.what = detail::kind::welcome;
    said.cookie = sender_cookie;
    said.next = expected_count;
    all.add(greeting, said.sealed(keys()[0]));
    said.what = detail::kind::rekeyed;
    said.address = "";
    all.add(greeting, said.sealed(keys()[0]));
    said.what = detail::kind::hello;
    said.of = {wire::fnv1a("store"), wire::fnv1a("shop"), wire::fnv1a("live")};
    all.add(greeting, said.sealed(keys()[0]));
    all.add(introduction, sealed<true>({{two.hi, "node1:7000"}, 0, message}));
    all.add(introduction, sealed<true>({{1, ""}, expected_count, message}));
    // The end of a count tells the whole of it, before and after the one that is expected.
    for (const std::uint64_t count : {expected_count - 10'000, expected_count + 1})
        all.add(datagram, sealed<false>({{two.hi, ""}, count, message}));
}

} // namespace

template <class State>
struct show_type<detail::image<State>> {
    static std::string of(const detail::image<State>& i) {
        return object({{"origin", show(i.origin)},
                       {"next_sequence", show(i.next_sequence)},
                       {"state", show(i.state)}});
    }
};

family gossip_family() {
    family all("gossip");
    all.memory_multiple = 32;
    crdt::or_set<std::string> set;
    set.add(ada, "x");
    const bytes delta = wire::encode_nested(set);
    add_dissemination(all, delta);
    add_repair(all, delta);
    add_replicas(all);
    add_transfers(all, delta);
    add_membership(all);
    add_datagrams(all, detail::encode_message(detail::answer_message{delta}));
    all.add<detail::image<crdt::or_set<std::string>>>("gossip_snapshot<or_set<string>>",
                                                      {{}, {named, 300, set}});
    return all;
}

} // namespace golden
