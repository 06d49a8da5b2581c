// SPDX-License-Identifier: Apache-2.0
import com.typesafe.config.ConfigFactory;

import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.ddata.DistributedData;
import org.apache.pekko.cluster.ddata.Key;
import org.apache.pekko.cluster.ddata.LWWMap;
import org.apache.pekko.cluster.ddata.LWWMapKey;
import org.apache.pekko.cluster.ddata.ORSet;
import org.apache.pekko.cluster.ddata.ORSetKey;
import org.apache.pekko.cluster.ddata.PNCounterMap;
import org.apache.pekko.cluster.ddata.PNCounterMapKey;
import org.apache.pekko.cluster.ddata.ReplicatedData;
import org.apache.pekko.cluster.ddata.Replicator;
import org.apache.pekko.cluster.ddata.SelfUniqueAddress;
import org.apache.pekko.pattern.Patterns;

import java.time.Duration;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/** Pekko's process of cluster.hpp: Node PORT SEED_PORT. The workload is that of updates.hpp. */
public final class Node {
    private static final int KEYS = 1000;
    private static final int IN_FLIGHT = 256;
    private static final Key<ORSet<String>> SET = ORSetKey.create("set");
    private static final Key<LWWMap<String, String>> MAP = LWWMapKey.create("map");
    private static final Key<PNCounterMap<String>> COUNTERS = PNCounterMapKey.create("counters");
    private static final String SETTINGS =
            """
            pekko.loglevel = OFF
            pekko.stdout-loglevel = OFF
            pekko.actor.provider = cluster
            pekko.remote.artery.canonical { hostname = "127.0.0.1", port = %s }
            pekko.cluster.seed-nodes = ["pekko://bench@127.0.0.1:%s"]
            pekko.cluster.jmx.enabled = off
            pekko.cluster.failure-detector.acceptable-heartbeat-pause = 60s
            """;

    private final Semaphore permits = new Semaphore(0);
    private final Cluster cluster;
    private final ActorRef replicator;
    private final SelfUniqueAddress self;
    private final ActorRef acks;

    private final class Acks extends AbstractActor {
        @Override
        public Receive createReceive() {
            return receiveBuilder()
                    .match(Replicator.UpdateSuccess.class, ack -> permits.release())
                    .build();
        }
    }

    private Node(ActorSystem system) {
        cluster = Cluster.get(system);
        replicator = DistributedData.get(system).replicator();
        self = DistributedData.get(system).selfUniqueAddress();
        acks = system.actorOf(Props.create(Acks.class, () -> new Acks()));
    }

    public static void main(String[] args) {
        var settings = ConfigFactory.parseString(SETTINGS.formatted(args[0], args[1]));
        var node = new Node(ActorSystem.create("bench", ConfigFactory.load(settings)));
        var in = new Scanner(System.in);
        while (in.hasNext()) {
            long answer =
                    switch (in.next()) {
                        case "write" -> node.write(in.next(), in.nextLong(), in.nextLong());
                        case "checksum" -> node.checksum(in.next());
                        default -> node.members();
                    };
            System.out.println(Long.toUnsignedString(answer));
        }
        Runtime.getRuntime().halt(0);
    }

    private long members() {
        return cluster.state().members().count(each -> each.status() == MemberStatus.up());
    }

    private long write(String type, long first, long count) {
        for (long done = 0; done < count; done += IN_FLIGHT) {
            int batch = (int) Math.min(IN_FLIGHT, count - done);
            for (int i = 0; i < batch; i++) {
                update(type, first + done + i);
            }
            permits.acquireUninterruptibly(batch);
        }
        return 0;
    }

    private void update(String type, long write) {
        String key = text("key:", keyOf(write));
        switch (type) {
            case "set" ->
                    send(
                            SET,
                            ORSet.create(),
                            all -> all.contains(key) ? all.remove(self, key) : all.add(self, key));
            case "map" ->
                    send(MAP, LWWMap.create(), all -> all.put(self, key, text("val:", write)));
            default -> send(COUNTERS, PNCounterMap.create(), all -> all.increment(self, key, 1));
        }
    }

    private <T extends ReplicatedData> void send(Key<T> key, T empty, Function<T, T> change) {
        replicator.tell(new Replicator.Update<>(key, empty, Replicator.writeLocal(), change), acks);
    }

    private long checksum(String type) {
        return switch (type) {
            case "set" -> read(SET, all -> all.getElements().stream().mapToLong(Node::hash).sum());
            case "map" -> read(MAP, all -> sumOf(all.getEntries()));
            default -> read(COUNTERS, all -> sumOf(all.getEntries()));
        };
    }

    private <T extends ReplicatedData> long read(Key<T> key, ToLongFunction<T> sum) {
        var get = new Replicator.Get<>(key, Replicator.readLocal());
        Object reply =
                Patterns.ask(replicator, get, Duration.ofMinutes(1)).toCompletableFuture().join();
        return reply instanceof Replicator.GetSuccess<?> found
                ? sum.applyAsLong(found.get(key))
                : 0;
    }

    private static long sumOf(Map<String, ?> entries) {
        return entries.entrySet().stream().mapToLong(e -> hash(e.getKey() + e.getValue())).sum();
    }

    private static long hash(String entry) {
        long hash = 0xcbf29ce484222325L;
        for (int i = 0; i < entry.length(); i++) {
            hash = (hash ^ entry.charAt(i)) * 0x100000001b3L;
        }
        return hash;
    }

    private static long keyOf(long write) {
        if (write < KEYS) {
            return write * 7919 % KEYS;
        }
        long mixed = write * 0x9e3779b97f4a7c15L;
        mixed = (mixed ^ mixed >>> 32) * 0xd6e8feb86659fd93L;
        return (mixed >>> 32) % KEYS;
    }

    private static String text(String prefix, long number) {
        return prefix + Long.toString(1_000_000_000_000L + number).substring(1);
    }
}
