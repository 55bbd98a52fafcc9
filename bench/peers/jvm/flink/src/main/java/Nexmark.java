import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;

import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.EventTimeSessionWindows;
import org.apache.flink.streaming.api.windowing.assigners.SlidingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;

/** The queries of bench/internal/nexmark, by hand and with Flink's windows. */
public final class Nexmark {
    static final long WINDOW = 10_000, SLIDE = 2_000, GAP = 10_000;

    static DataStream<Row> query(String name, KeyedStream<Bid, String> bids) {
        Duration window = Duration.ofMillis(WINDOW);
        return switch (name) {
            case "q5 hand" -> bids.process(new HotItems());
            case "q7 hand" -> bids.process(new HighestBid());
            case "q11 hand" -> bids.process(new Sessions());
            case "q5 window" -> bids.window(SlidingEventTimeWindows.of(window, Duration.ofMillis(SLIDE))).aggregate(new Sum(false), new ToRow(0));
            case "q7 window" -> bids.window(TumblingEventTimeWindows.of(window)).aggregate(new Sum(true), new ToRow(0));
            // Flink joins sessions that only touch, and the loop does not.
            case "q11 window" -> bids.window(EventTimeSessionWindows.withGap(Duration.ofMillis(GAP - 1))).aggregate(new Sum(false), new ToRow(1));
            default -> throw new IllegalArgumentException(name);
        };
    }

    static long endOf(long at, long length) { return at - at % length + length; }

    /** What a query needs of a bid. Its time travels as the timestamp of the record. */
    public static final class Bid { public String key; public long price; }

    public static final class Row {
        public String key;
        public long start, end, value;

        public Row() {}

        Row(String key, long start, long end, long value) { this.key = key; this.start = start; this.end = end; this.value = value; }

        long hash() {
            long h = Sources.mix(Sources.mix(start) + end);
            for (int i = 0; i < key.length(); i++) {
                h = 31 * h + key.charAt(i);
            }
            return Sources.mix(Sources.mix(h) + value);
        }

        static Row better(Row a, Row b) { return a.value > b.value || a.value == b.value && a.key.compareTo(b.key) < 0 ? a : b; }
    }

    /** q5. The state holds the end and the number of bids of each pane, in turn. */
    static final class HotItems extends KeyedProcessFunction<String, Bid, Row> {
        transient ValueState<long[]> state;

        @Override public void open(OpenContext c) { state = getRuntimeContext().getState(new ValueStateDescriptor<>("panes", long[].class)); }

        @Override public void processElement(Bid b, Context c, Collector<Row> out) throws IOException {
            long end = endOf(c.timestamp(), SLIDE);
            long[] panes = state.value();
            if (panes == null) {
                panes = new long[] {end, 0};
                c.timerService().registerEventTimeTimer(end);
            } else if (panes[panes.length - 2] != end) {
                panes = Arrays.copyOf(panes, panes.length + 2);
                panes[panes.length - 2] = end;
            }
            panes[panes.length - 1]++;
            state.update(panes);
        }

        @Override public void onTimer(long end, OnTimerContext c, Collector<Row> out) throws IOException {
            long[] panes = state.value();
            long bids = 0;
            int over = 0;
            for (int i = 0; i < panes.length && panes[i] <= end; i += 2) {
                bids += panes[i + 1];
                over = panes[i] <= end + SLIDE - WINDOW ? i + 2 : over;
            }
            out.collect(new Row(c.getCurrentKey(), end - WINDOW, end, bids));
            if (over == panes.length) {
                state.clear();
                return;
            }
            if (over > 0) {
                state.update(Arrays.copyOfRange(panes, over, panes.length));
            }
            c.timerService().registerEventTimeTimer(Math.max(end + SLIDE, panes[over]));
        }
    }

    public static final class Span { public long start, end, value; }

    /** q7. */
    static final class HighestBid extends KeyedProcessFunction<String, Bid, Row> {
        transient ValueState<Span> state;

        @Override public void open(OpenContext c) { state = getRuntimeContext().getState(new ValueStateDescriptor<>("window", new Written.Spans().type())); }

        @Override public void processElement(Bid b, Context c, Collector<Row> out) throws IOException {
            Span s = state.value();
            if (s == null || c.timestamp() >= s.end) {
                if (s != null) {
                    out.collect(new Row(c.getCurrentKey(), s.start, s.end, s.value));
                }
                s = new Span();
                s.end = endOf(c.timestamp(), WINDOW);
                s.start = s.end - WINDOW;
                c.timerService().registerEventTimeTimer(s.end);
            }
            if (b.price > s.value) {
                s.value = b.price;
                state.update(s);
            }
        }

        @Override public void onTimer(long at, OnTimerContext c, Collector<Row> out) throws IOException {
            Span s = state.value();
            if (s != null && s.end == at) {
                out.collect(new Row(c.getCurrentKey(), s.start, s.end, s.value));
                state.clear();
            }
        }
    }

    /** q11. A key has one timer, which is moved only when it fires. */
    static final class Sessions extends KeyedProcessFunction<String, Bid, Row> {
        transient ValueState<Span> state;

        @Override public void open(OpenContext c) { state = getRuntimeContext().getState(new ValueStateDescriptor<>("session", new Written.Spans().type())); }

        @Override public void processElement(Bid b, Context c, Collector<Row> out) throws IOException {
            long at = c.timestamp();
            Span s = state.value();
            if (s == null || at >= s.end) {
                if (s == null) {
                    c.timerService().registerEventTimeTimer(at + GAP);
                } else {
                    out.collect(new Row(c.getCurrentKey(), s.start, s.end, s.value));
                }
                s = new Span();
                s.start = at;
            }
            s.end = at + GAP;
            s.value++;
            state.update(s);
        }

        @Override public void onTimer(long at, OnTimerContext c, Collector<Row> out) throws IOException {
            Span s = state.value();
            if (s.end > at) {
                c.timerService().registerEventTimeTimer(s.end);
                return;
            }
            out.collect(new Row(c.getCurrentKey(), s.start, s.end, s.value));
            state.clear();
        }
    }

    /** The number of bids, or their highest price. */
    static final class Sum implements AggregateFunction<Bid, long[], Long> {
        final boolean highest;

        Sum(boolean highest) { this.highest = highest; }

        @Override public long[] createAccumulator() { return new long[1]; }

        @Override public long[] add(Bid b, long[] a) { a[0] = highest ? Math.max(a[0], b.price) : a[0] + 1; return a; }

        @Override public long[] merge(long[] a, long[] b) { a[0] = highest ? Math.max(a[0], b[0]) : a[0] + b[0]; return a; }

        @Override public Long getResult(long[] a) { return a[0]; }
    }

    static final class ToRow implements WindowFunction<Long, Row, String, TimeWindow> {
        final long longer;

        ToRow(long longer) { this.longer = longer; }

        @Override public void apply(String key, TimeWindow w, Iterable<Long> sum, Collector<Row> out) {
            out.collect(new Row(key, w.getStart(), w.getEnd() + longer, sum.iterator().next()));
        }
    }

    /** Takes the rows in the thread of the query, at once: they are neither serialized nor held back until a checkpoint. */
    static final class Results implements Sink<Row> {
        final boolean onlyBest;

        Results(boolean onlyBest) { this.onlyBest = onlyBest; }

        @Override public SinkWriter<Row> createWriter(WriterInitContext c) {
            var best = new HashMap<Long, Row>();
            return new SinkWriter<>() {
                @Override public void write(Row r, Context c) {
                    if (onlyBest) {
                        best.merge(r.end, r, Row::better);
                    } else {
                        Watch.digest(r.hash());
                    }
                }

                @Override public void flush(boolean last) throws IOException {
                    if (last) {
                        Watch.end();
                        Watch.offer(best);
                    }
                }

                @Override public void close() {}
            };
        }
    }
}
