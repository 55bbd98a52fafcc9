import java.nio.file.Path;
import java.util.List;

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * A job of Flink, in a cluster within this process. It prints one line of JSON, as the jobs of Sheaf do.
 *
 * <p>Arguments: WORK WAY BACKEND WARM EVENTS DIR. WORK is counter, q5, q7 or q11. WAY is hand (a process function) or window (Flink's
 * windows). BACKEND is hashmap or rocksdb. WARM events come first, and are not measured.
 */
public final class Job {
    public static void main(String[] args) throws Exception {
        String work = args[0], way = args[1], backend = args[2], dir = args[5];
        long warm = Long.parseLong(args[3]), all = warm + Long.parseLong(args[4]);
        var env = StreamExecutionEnvironment.createLocalEnvironment(2, configuration(backend, dir));
        if (work.equals("counter")) {
            var events = new Sources.Counts(warm, all, Path.of(dir, "drawn").toString());
            env.fromSource(events, WatermarkStrategy.noWatermarks(), "events", new Written.Events().type())
                    .keyBy(e -> e.key, Types.LONG)
                    .transform("tallies", Types.LONG, new Counter.Tallies());
        } else { // one source, since the functions rely on the order of the bids, as those for Sheaf do
            boolean sessions = work.equals("q11");
            var bids = env.fromSource(new Sources.Bids(warm, all, sessions), WatermarkStrategy.noWatermarks(), "bids", new Written.Bids().type())
                    .setParallelism(1)
                    .keyBy(b -> b.key, Types.STRING);
            Nexmark.query(work + " " + way, bids).sinkTo(new Nexmark.Results(!sessions));
        }
        env.execute();
        Watch.print();
        System.exit(0);
    }

    static Configuration configuration(String backend, String dir) {
        var c = new Configuration();
        for (String key : List.of("rest.address", "rest.bind-address", "jobmanager.rpc.address", "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host")) {
            c.setString(key, "127.0.0.1");
        }
        """
        jobmanager.retrieve-taskmanager-hostname false
        web.submit.enable false
        web.cancel.enable false
        restart-strategy.type none
        pipeline.object-reuse true
        pipeline.generic-types false
        execution.checkpointing.interval 1s
        execution.checkpointing.mode EXACTLY_ONCE
        execution.checkpointing.storage filesystem
        execution.checkpointing.incremental true
        taskmanager.memory.managed.size 512m
        taskmanager.network.memory.buffer-debloat.enabled false
        state.backend.rocksdb.timer-service.factory HEAP
        state.backend.rocksdb.use-bloom-filter true
        state.backend.rocksdb.compression.per.level NO_COMPRESSION
        """.lines().forEach(line -> c.setString(line.split(" ")[0], line.split(" ")[1]));
        c.setString("state.backend.type", backend);
        c.setString("execution.checkpointing.dir", Path.of(dir, "checkpoints").toUri().toString());
        c.setString("io.tmp.dirs", dir);
        System.getProperties().forEach((key, value) -> { // -Dflink.KEY=VALUE sets any other option
            if (key.toString().startsWith("flink.")) {
                c.setString(key.toString().substring("flink.".length()), value.toString());
            }
        });
        return c;
    }
}
