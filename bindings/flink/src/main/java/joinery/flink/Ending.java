// SPDX-License-Identifier: Apache-2.0
package joinery.flink;

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.dag.Transformation;
import org.apache.flink.runtime.state.StateInitializationContext;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.BoundedMultiInput;
import org.apache.flink.streaming.api.operators.TwoInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Emits the last totals of each subtask once a checkpoint has them. The subtask cannot: its final
 * checkpoint follows the end of its output. This operator outlives it, because its second input is
 * a {@link Latch}, which it releases when all is emitted.
 */
final class Ending extends AbstractStreamOperator<byte[]>
        implements TwoInputStreamOperator<byte[], Long, byte[]>, BoundedMultiInput {
    private static final long serialVersionUID = 1L;

    private final Latch latch;
    private transient ListState<byte[]> stored;
    private transient List<byte[]> waiting;
    private transient long emitted;
    private transient NavigableMap<Long, Long> received; // how many, by checkpoint
    private transient boolean hasAll;

    private Ending(Latch latch) {
        this.latch = latch;
    }

    static DataStream<byte[]> of(DataStream<byte[]> last, String uid, String submission) {
        Latch latch = new Latch(submission);
        String group = groupOf(last.getTransformation());
        DataStream<Long> open =
                last.getExecutionEnvironment()
                        .fromSource(latch, WatermarkStrategy.noWatermarks(), uid + "/latch")
                        .uid(uid + "/latch")
                        .slotSharingGroup(group)
                        .setParallelism(1)
                        .setMaxParallelism(1);
        DataStream<byte[]> totals =
                last.connect(open)
                        .transform(uid + "/ending", Counting.BYTES, new Ending(latch))
                        .uid(uid + "/ending")
                        .slotSharingGroup(group)
                        .setParallelism(1)
                        .setMaxParallelism(1);
        open.getTransformation().setCoLocationGroupKey(uid);
        totals.getTransformation().setCoLocationGroupKey(uid);
        return totals;
    }

    /** Flink's rule: its own slot sharing group, or the one that all its inputs have. */
    private static String groupOf(Transformation<?> step) {
        if (step.getSlotSharingGroup().isPresent()) {
            return step.getSlotSharingGroup().get().getName();
        }
        List<String> groups = step.getInputs().stream().map(Ending::groupOf).distinct().toList();
        return groups.size() == 1 ? groups.get(0) : "default";
    }

    @Override
    public void initializeState(StateInitializationContext context) throws Exception {
        stored =
                context.getOperatorStateStore()
                        .getListState(new ListStateDescriptor<>("last totals", Counting.BYTES));
        waiting = new ArrayList<>();
        stored.get().forEach(waiting::add);
        received = new TreeMap<>();
    }

    @Override
    public void processElement1(StreamRecord<byte[]> totals) {
        waiting.add(totals.getValue());
    }

    @Override
    public void processElement2(StreamRecord<Long> never) {}

    @Override
    public void endInput(int input) {
        hasAll |= input == 1;
    }

    @Override
    public void snapshotState(StateSnapshotContext context) throws Exception {
        stored.update(waiting);
        received.put(context.getCheckpointId(), emitted + waiting.size());
    }

    @Override
    public void notifyCheckpointComplete(long checkpoint) throws Exception {
        super.notifyCheckpointComplete(checkpoint);
        emitUpTo(received.getOrDefault(checkpoint, 0L));
        received.headMap(checkpoint, true).clear();
        if (hasAll && waiting.isEmpty()) {
            latch.release();
        }
    }

    /** Totals are left only after {@code flink stop --drain}, which ends the latch too. */
    @Override
    public void finish() {
        emitUpTo(emitted + waiting.size());
    }

    private void emitUpTo(long count) {
        for (; emitted < count; emitted++) {
            output.collect(new StreamRecord<>(waiting.remove(0)));
        }
    }
}
