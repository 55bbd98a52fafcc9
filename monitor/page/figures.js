// The arithmetic of the figures of commands. Members report counters, which begin at zero with each start.
// Nothing here touches the document.

const windowLength = 60e3; // milliseconds
const outcomes = ["Done", "Refused", "Faults", "Abandoned"];

// Tally counts commands by outcome, and their replies by time.
export class Tally {
  Done = 0;
  Refused = 0;
  Faults = 0;
  Abandoned = 0;
  times = new Map(); // by the upper bound of a bucket in nanoseconds: the replies in that bucket alone

  static of(status) {
    const tally = new Tally();
    for (const outcome of outcomes) tally[outcome] = status[outcome];
    if (!status.Times) return tally;

    let below = 0; // the buckets of a status include those before them
    for (const { Within, Count } of [...status.Times, { Within: Infinity, Count: status.Replies }]) {
      tally.times.set(Within, Count - below);
      below = Count;
    }
    return tally;
  }

  add(other, sign = 1) {
    for (const outcome of outcomes) this[outcome] += sign * other[outcome];
    for (const [bound, n] of other.times) this.times.set(bound, (this.times.get(bound) ?? 0) + sign * n);
    return this;
  }

  get ended() {
    return outcomes.reduce((sum, outcome) => sum + this[outcome], 0);
  }

  get buckets() {
    return [...this.times].sort(([a], [b]) => a - b);
  }

  // quantile interpolates within a bucket, as Prometheus does. It is undefined without replies, and
  // Infinity beyond the last bound.
  quantile(share) {
    const buckets = this.buckets;
    let rank = share * buckets.reduce((sum, [, n]) => sum + n, 0);
    let lower = 0;
    for (const [upper, n] of buckets) {
      if (n > 0 && rank <= n) return lower + ((upper - lower) * rank) / n;
      rank -= n;
      lower = upper;
    }
    return undefined;
  }
}

// Figures remembers a minute of samples for each start of each member. It subtracts only within one
// start, so a restart makes no rate negative, and a member that ends a silence makes no peak.
export class Figures {
  #now = 0;
  #samples = new Map(); // by member and start: the oldest first
  #newest = new Map(); // by member: its last tallies, which outlast its silence

  take({ Members, Instance }) {
    // One clock times all samples. Behind a load balancer it changes, and must not run backwards.
    this.#now = Math.max(this.#now, Date.parse(Members.find((m) => m.Instance === Instance).At));
    for (const member of Members) {
      if (member.Status.Commands) this.#sample(member);
      else if (!member.Silent) this.#newest.delete(member.Instance);
    }
    for (const name of this.#newest.keys()) {
      if (!Members.some((m) => m.Instance === name)) this.#newest.delete(name);
    }
    for (const [start, samples] of this.#samples) {
      const recent = samples.filter((sample) => sample.at >= this.#now - windowLength);
      if (recent.length > 0) this.#samples.set(start, recent);
      else this.#samples.delete(start);
    }
  }

  #sample({ Instance, At, Status }) {
    const start = JSON.stringify([Instance, Status.Started]);
    const tallies = new Map(Status.Commands.map((status) => [status.Name, Tally.of(status)]));
    const upTime = Date.parse(At) - Date.parse(Status.Started);

    // At its start it had counted nothing. That is a sample too, if it is recent.
    const earlier = this.#samples.get(start) ?? [{ at: this.#now - upTime, tallies: new Map() }];
    this.#samples.set(start, [...earlier, { at: this.#now, tallies }]);
    this.#newest.set(Instance, tallies);
  }

  // seconds is the length of the recent past; 0 until there are two samples.
  get seconds() {
    const oldest = Math.min(this.#now, ...[...this.#samples.values()].map((samples) => samples[0].at));
    return (this.#now - oldest) / 1e3;
  }

  // commands returns the name of each command with its tallies, recent and total.
  commands() {
    const all = new Map();
    const add = (tallies, part, sign) => {
      for (const [name, tally] of tallies) {
        if (!all.has(name)) all.set(name, { name, recent: new Tally(), total: new Tally() });
        all.get(name)[part].add(tally, sign);
      }
    };
    for (const tallies of this.#newest.values()) add(tallies, "total", 1);
    for (const samples of this.#samples.values()) {
      add(samples.at(-1).tallies, "recent", 1);
      add(samples[0].tallies, "recent", -1);
    }
    return [...all.values()];
  }
}
