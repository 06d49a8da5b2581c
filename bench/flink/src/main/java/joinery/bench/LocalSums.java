// SPDX-License-Identifier: Apache-2.0
package joinery.bench;

import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.state.StateInitializationContext;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.BoundedOneInput;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Count and sum by key, tuned: no record is shuffled. Each subtask sums what it reads, and one
 * operator adds their totals up at the end.
 */
public final class LocalSums {
    private static final TypeInformation<byte[]> BYTES =
            PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO;

    private LocalSums() {}

    /** Takes the folder of the input, and one to write in. */
    public static void main(String[] arguments) throws Exception {
        LocalJob job = new LocalJob(arguments[0], arguments[1]);
        job.run(
                job.lines()
                        .transform("sums", BYTES, new SumLines())
                        .transform("merge", Types.STRING, new Merge())
                        .setParallelism(1));
    }

    private static final class Total {
        private long count;
        private long cents;
    }

    /** Totals in a hash map, which each checkpoint stores as operator state. */
    private abstract static class Sums<I, O> extends AbstractStreamOperator<O>
            implements OneInputStreamOperator<I, O>, BoundedOneInput {
        transient Map<String, Total> totals;
        private transient ListState<byte[]> stored;

        @Override
        public void initializeState(StateInitializationContext context) throws Exception {
            totals = new HashMap<>();
            stored =
                    context.getOperatorStateStore()
                            .getListState(new ListStateDescriptor<>("totals", BYTES));
            for (byte[] each : stored.get()) {
                addAll(each);
            }
        }

        @Override
        public void snapshotState(StateSnapshotContext context) throws Exception {
            stored.update(List.of(encoded()));
        }

        void add(String key, long count, long cents) {
            Total total = totals.computeIfAbsent(key, absent -> new Total());
            total.count += count;
            total.cents += cents;
        }

        void addAll(byte[] encoded) throws IOException {
            DataInputDeserializer in = new DataInputDeserializer(encoded);
            while (in.available() > 0) {
                add(in.readUTF(), in.readLong(), in.readLong());
            }
        }

        byte[] encoded() throws IOException {
            DataOutputSerializer out = new DataOutputSerializer(32 * totals.size() + 1);
            for (Map.Entry<String, Total> each : totals.entrySet()) {
                out.writeUTF(each.getKey());
                out.writeLong(each.getValue().count);
                out.writeLong(each.getValue().cents);
            }
            return out.getCopyOfBuffer();
        }
    }

    private static final class SumLines extends Sums<String, byte[]> {
        @Override
        public void processElement(StreamRecord<String> sale) {
            String line = sale.getValue();
            int first = line.indexOf(',');
            int second = line.indexOf(',', first + 1);
            long cents = Long.parseLong(line, second + 1, line.length(), 10);
            add(line.substring(first + 1, second), 1, cents);
        }

        @Override
        public void endInput() throws IOException {
            output.collect(new StreamRecord<>(encoded()));
            totals = new HashMap<>();
        }
    }

    private static final class Merge extends Sums<byte[], String> {
        @Override
        public void processElement(StreamRecord<byte[]> encoded) throws IOException {
            addAll(encoded.getValue());
        }

        @Override
        public void endInput() {
            totals.forEach((key, total) ->
                    output.collect(
                            new StreamRecord<>(key + ',' + total.count + ',' + total.cents)));
            totals = new HashMap<>();
        }
    }
}
