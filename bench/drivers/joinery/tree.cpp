// SPDX-License-Identifier: Apache-2.0
// A board whose cards move, and an outline that is erased. Times are in µs.
#include "data.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <crdt/ordered_tree.hpp>
#include <wire/codec.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

using node = std::uint32_t;
using tree = crdt::ordered_tree<node>;

constexpr node columns = 5;
constexpr node cards = 1000;
constexpr node outline_nodes = 10'000;

/// A card goes just before or after another one. Cards are numbered behind the columns.
struct card_move {
    crdt::replica_id writer;
    node card = 0;
    node neighbour = 0;
    bool is_after = false;

    static card_move numbered(std::uint64_t number) {
        const auto card = static_cast<node>(mix(3 * number) % cards);
        const auto distance = static_cast<node>(1 + mix(3 * number + 1) % (cards - 1));
        return {writer_id(number % 2), columns + card, columns + (card + distance) % cards,
                mix(3 * number + 2) % 2 == 0};
    }

    tree make_on(tree& board) const {
        return board.move(writer, card,
                          is_after ? board.gap_after(neighbour) : board.gap_before(neighbour));
    }
};

tree new_board() {
    tree board;
    for (node column = 0; column < columns; ++column)
        board.insert(writer_id(0), column, board.gap({}));
    for (node card = columns; card < columns + cards; ++card)
        board.insert(writer_id(0), card, board.gap(card % columns));
    return board;
}

/// A random parent with a lower number, so that all nodes lie below node 0.
node parent_in_outline(node child, std::uint64_t seed) {
    return static_cast<node>(mix(seed) % child);
}

tree new_outline() {
    tree outline;
    outline.insert(writer_id(0), 0, outline.gap({}));
    for (node each = 1; each < outline_nodes; ++each)
        outline.insert(writer_id(0), each, outline.gap(parent_in_outline(each, each)));
    return outline;
}

tree saved_and_loaded(const tree& from) { return wire::decode<tree>(wire::encode(from)); }

double saved_size(const tree& of) { return static_cast<double>(wire::encode(of).size()); }

/// Of the columns and their cards, in order.
std::uint64_t board_digest(const tree& board) {
    std::uint64_t so_far = 0;
    for (const node column : board.children()) {
        so_far = mix(so_far ^ column);
        for (const node card : board.children(column)) so_far = mix(so_far ^ card);
    }
    return so_far;
}

/// Keeps the compiler from leaving out the work for a result.
template <class Result>
void use(const Result& result) {
    asm volatile("" : : "g"(&result) : "memory");
}

struct sent_move {
    card_move move;
    bytes delta;
};

/// The time to merge one delta and then read what it has moved.
template <class Read>
double receive(const std::vector<sent_move>& moves, std::uint64_t expected, Read read) {
    tree receiver = saved_and_loaded(new_board());
    use(board_digest(receiver)); // so that no work of loading is left
    const double ns = timed([&] {
        for (const sent_move& each : moves) {
            tree delta;
            require(wire::decode_nested(each.delta, delta), "a delta was refused");
            receiver.merge(delta);
            read(receiver, each.move.card);
        }
    });
    require(board_digest(receiver) == expected, "the receiver differs from the sender");
    return ns / 1e3 / static_cast<double>(moves.size());
}

/// The arguments are: moves COUNT.
void time_moves(const arguments& given, figures& measured) {
    std::vector<sent_move> moves(std::stoul(given.at(1)));
    for (std::uint64_t i = 0; i < moves.size(); ++i) moves[i].move = card_move::numbered(i);
    tree sender = new_board();
    const double ns = timed([&] {
        for (sent_move& each : moves) each.delta = wire::encode_nested(each.move.make_on(sender));
    });
    measured.add_mean("move", ns / 1e3, moves.size());
    double sent = 0;
    for (const sent_move& each : moves) sent += static_cast<double>(each.delta.size());
    measured.add_mean("delta", sent, moves.size());
    const std::uint64_t expected = board_digest(sender);
    measured.add_digest("check-board", expected);

    const auto read_nothing = [](const tree&, node) {};
    const auto read_parent = [](const tree& board, node card) { use(board.parent(card)); };
    const auto read_column = [](const tree& board, node card) {
        use(board.children(board.parent(card)));
    };
    measured.add("apply", receive(moves, expected, read_nothing));
    measured.add("parent", receive(moves, expected, read_parent));
    measured.add("column", receive(moves, expected, read_column));
}

void play(tree& board, std::uint64_t from, std::uint64_t to) {
    for (std::uint64_t number = from; number < to; ++number)
        card_move::numbered(number).make_on(board);
}

void measure_sizes(const arguments&, figures& measured) {
    tree board = new_board();
    measured.add("new", saved_size(board));
    play(board, 0, 100'000);
    measured.add("used", saved_size(board));
    play(board, 100'000, 1'000'000);
    measured.add("old", saved_size(board));
    measured.add_digest("check-board", board_digest(board));

    tree outline = new_outline();
    outline.erase(writer_id(0), 0);
    measured.add("erased", saved_size(outline));
}

/// Each gap but the first follows a received move, so no answer can be kept from the one before.
void time_gaps(const arguments&, figures& measured) {
    constexpr node gaps = 1000;
    tree sender = new_outline();
    tree receiver = saved_and_loaded(sender);
    const auto gap_at_the_top = [&] { use(receiver.gap({})); };
    measured.add("first-gap", timed(gap_at_the_top) / 1e3);
    double ns = 0;
    for (node i = 0; i < gaps; ++i) {
        const auto moved = static_cast<node>(1 + mix(i) % (outline_nodes - 1));
        const node parent = parent_in_outline(moved, outline_nodes + i);
        receiver.merge(sender.move(writer_id(0), moved, sender.gap(parent)));
        ns += timed(gap_at_the_top);
    }
    measured.add_mean("gap", ns / 1e3, gaps);
}

const registration moves_workload("moves", time_moves);
const registration sizes_workload("tree-sizes", measure_sizes);
const registration gaps_workload("gaps", time_gaps);

} // namespace
} // namespace joinery::bench::driver
