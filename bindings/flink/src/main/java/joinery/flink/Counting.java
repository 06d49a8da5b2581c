// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.metrics.Counter;
import org.apache.flink.runtime.checkpoint.CheckpointOptions;
import org.apache.flink.runtime.checkpoint.SavepointType;
import org.apache.flink.runtime.state.CheckpointStreamFactory;
import org.apache.flink.runtime.state.StateInitializationContext;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.api.operators.OperatorSnapshotFutures;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.util.OutputTag;

import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Runs the job in one subtask. A replay need not give a subtask the same records, so two rules keep
 * a replica id from standing for two histories:
 *
 * <ol>
 *   <li>Totals are emitted only after their checkpoint is complete.
 *   <li>The id is stored with the totals, and used again only if these are the newest. Flink
 *       ensures that within one submission of a job; a user may restore any state any number of
 *       times.
 * </ol>
 */
final class Counting<T> extends AbstractStreamOperator<byte[]>
        implements OneInputStreamOperator<T, byte[]> {
    private static final long serialVersionUID = 1L;

    static final TypeInformation<byte[]> BYTES =
            PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO;

    /** The totals at the end of the input, which no checkpoint has yet; see {@link Ending}. */
    static final OutputTag<byte[]> LAST = new OutputTag<>("last totals", BYTES);

    /** Follows the submission in a savepoint after which the job has kept running. */
    private static final String RAN_ON = "/ran on";

    private final Joinery options;
    private final String submission;

    /** Submission, incarnation and totals. Flink gives each entry to exactly one subtask. */
    private transient ListState<Tuple3<String, Long, byte[]>> stored;

    private transient long incarnation;
    private transient NativeJob job;
    private transient boolean hasChanged;
    private transient boolean runsOn;
    private transient boolean hasFinished;
    private transient volatile byte[] encoded; // null while there is nothing
    private transient NavigableMap<Long, byte[]> pending; // by checkpoint
    private transient byte[] emitted;
    private transient long emittedAt;
    private transient Counter skipped;

    Counting(Joinery options, String submission) {
        this.options = options;
        this.submission = submission;
    }

    @Override
    public void initializeState(StateInitializationContext context) throws Exception {
        TypeInformation<Tuple3<String, Long, byte[]>> entry =
                Types.TUPLE(Types.STRING, Types.LONG, BYTES);
        stored =
                context.getOperatorStateStore()
                        .getListState(new ListStateDescriptor<>("totals", entry));
        incarnation = new SecureRandom().nextLong();
        for (Tuple3<String, Long, byte[]> each : stored.get()) {
            if (options.keepsIds || each.f0.startsWith(submission)) {
                incarnation = each.f1;
            }
            if (each.f0.endsWith(RAN_ON)) {
                getRuntimeContext().getIntCounter("joinery.rollback").add(1);
                LOG.warn(
                        "This savepoint did not stop its job. Discard the totals that it emitted"
                                + " afterwards, or merges are wrong. Deploy with 'flink stop'.");
            }
        }
        job = options.open(incarnation);
        for (Tuple3<String, Long, byte[]> each : stored.get()) {
            job.merge(each.f2);
            hasChanged = true; // they may never have been emitted
        }
    }

    @Override
    public void open() throws Exception {
        super.open();
        pending = new TreeMap<>();
        emittedAt = System.nanoTime();
        skipped = getMetricGroup().counter("skippedRecords");
        getMetricGroup().gauge("totalsBytes", () -> encoded == null ? 0 : encoded.length);
    }

    @Override
    public void processElement(StreamRecord<T> record) {
        Object value = record.getValue();
        job.process(
                value instanceof String text
                        ? text.getBytes(StandardCharsets.UTF_8)
                        : (byte[]) value);
        hasChanged = true;
    }

    @Override
    public void prepareSnapshotPreBarrier(long checkpoint) {
        encode();
    }

    @Override
    public OperatorSnapshotFutures snapshotState(
            long checkpoint, long time, CheckpointOptions how, CheckpointStreamFactory storage)
            throws Exception {
        runsOn = how.getCheckpointType() instanceof SavepointType type && !type.isSynchronous();
        return super.snapshotState(checkpoint, time, how, storage);
    }

    @Override
    public void snapshotState(StateSnapshotContext context) throws Exception {
        if (encoded != null) {
            String writer = runsOn ? submission + RAN_ON : submission;
            stored.update(List.of(Tuple3.of(writer, incarnation, encoded)));
            pending.put(context.getCheckpointId(), encoded);
        }
    }

    @Override
    public void notifyCheckpointComplete(long checkpoint) throws Exception {
        super.notifyCheckpointComplete(checkpoint);
        byte[] complete = pending.get(checkpoint);
        pending.headMap(checkpoint, true).clear();
        long now = System.nanoTime();
        boolean isDue = Duration.ofNanos(now - emittedAt).compareTo(options.emitEvery) >= 0;
        if (complete != null && complete != emitted && isDue && !hasFinished) {
            output.collect(new StreamRecord<>(complete));
            emitted = complete;
            emittedAt = now;
        }
    }

    @Override
    public void notifyCheckpointAborted(long checkpoint) throws Exception {
        super.notifyCheckpointAborted(checkpoint);
        pending.remove(checkpoint);
    }

    @Override
    public void finish() {
        hasFinished = true;
        encode();
        if (encoded != emitted) {
            output.collect(LAST, new StreamRecord<>(encoded));
        }
    }

    @Override
    public void close() throws Exception {
        if (job != null) {
            job.close();
        }
        super.close();
    }

    private void encode() {
        if (!hasChanged) {
            return;
        }
        encoded = job.totals();
        hasChanged = false;
        long more = job.skipped() - skipped.getCount();
        if (more > 0) {
            skipped.inc(more);
            LOG.warn("Skipped {} records. A recent error: {}", more, job.error());
        }
    }
}
