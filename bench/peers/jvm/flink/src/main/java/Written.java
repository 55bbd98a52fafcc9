import java.io.IOException;

import org.apache.flink.api.common.serialization.SerializerConfig;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.common.typeutils.SimpleTypeSerializerSnapshot;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.TypeSerializerSnapshot;
import org.apache.flink.api.common.typeutils.base.TypeSerializerSingleton;
import org.apache.flink.api.java.typeutils.GenericTypeInfo;
import org.apache.flink.core.memory.DataInputView;
import org.apache.flink.core.memory.DataOutputView;
import org.apache.flink.types.StringValue;

/** Serializers without reflection. No job is restored, so their snapshots are only written. */
public abstract class Written<T> extends TypeSerializerSingleton<T> {
    private final Class<T> of;

    Written(Class<T> of) { this.of = of; }

    /** Returns the type with this serializer, or with Flink's own under -Dserializers=pojo. */
    TypeInformation<T> type() {
        if ("pojo".equals(System.getProperty("serializers"))) {
            return Types.POJO(of);
        }
        return new GenericTypeInfo<T>(of) {
            @Override public TypeSerializer<T> createSerializer(SerializerConfig c) { return Written.this; }
        };
    }

    @Override public boolean isImmutableType() { return false; }

    @Override public int getLength() { return -1; }

    @Override public T copy(T from, T reuse) { return copy(from); }

    @Override public T deserialize(T reuse, DataInputView in) throws IOException { return deserialize(in); }

    @Override public void copy(DataInputView in, DataOutputView out) throws IOException {
        serialize(deserialize(in), out);
    }

    @Override public TypeSerializerSnapshot<T> snapshotConfiguration() {
        return new SimpleTypeSerializerSnapshot<T>(() -> this) {};
    }

    public static final class Events extends Written<Counter.Event> {
        Events() { super(Counter.Event.class); }

        @Override public Counter.Event createInstance() { return new Counter.Event(); }

        @Override public Counter.Event copy(Counter.Event from) {
            var to = createInstance();
            to.key = from.key;
            to.value = from.value;
            return to;
        }

        @Override public void serialize(Counter.Event from, DataOutputView out) throws IOException {
            out.writeLong(from.key);
            out.writeLong(from.value);
        }

        @Override public Counter.Event deserialize(DataInputView in) throws IOException {
            var to = createInstance();
            to.key = in.readLong();
            to.value = in.readLong();
            return to;
        }
    }

    public static final class Tallies extends Written<Counter.Tally> {
        Tallies() { super(Counter.Tally.class); }

        @Override public Counter.Tally createInstance() { return new Counter.Tally(); }

        @Override public Counter.Tally copy(Counter.Tally from) {
            var to = createInstance();
            to.sum = from.sum;
            to.count = from.count;
            return to;
        }

        @Override public void serialize(Counter.Tally from, DataOutputView out) throws IOException {
            out.writeLong(from.sum);
            out.writeLong(from.count);
        }

        @Override public Counter.Tally deserialize(DataInputView in) throws IOException {
            var to = createInstance();
            to.sum = in.readLong();
            to.count = in.readLong();
            return to;
        }
    }

    public static final class Bids extends Written<Nexmark.Bid> {
        Bids() { super(Nexmark.Bid.class); }

        @Override public Nexmark.Bid createInstance() { return new Nexmark.Bid(); }

        @Override public Nexmark.Bid copy(Nexmark.Bid from) {
            var to = createInstance();
            to.key = from.key;
            to.price = from.price;
            return to;
        }

        @Override public void serialize(Nexmark.Bid from, DataOutputView out) throws IOException {
            StringValue.writeString(from.key, out);
            out.writeLong(from.price);
        }

        @Override public Nexmark.Bid deserialize(DataInputView in) throws IOException {
            var to = createInstance();
            to.key = StringValue.readString(in);
            to.price = in.readLong();
            return to;
        }
    }

    public static final class Spans extends Written<Nexmark.Span> {
        Spans() { super(Nexmark.Span.class); }

        @Override public Nexmark.Span createInstance() { return new Nexmark.Span(); }

        @Override public Nexmark.Span copy(Nexmark.Span from) {
            var to = createInstance();
            to.start = from.start;
            to.end = from.end;
            to.value = from.value;
            return to;
        }

        @Override public void serialize(Nexmark.Span from, DataOutputView out) throws IOException {
            out.writeLong(from.start);
            out.writeLong(from.end);
            out.writeLong(from.value);
        }

        @Override public Nexmark.Span deserialize(DataInputView in) throws IOException {
            var to = createInstance();
            to.start = in.readLong();
            to.end = in.readLong();
            to.value = in.readLong();
            return to;
        }
    }
}
