#include "sinks/validator/finding.h"

#include "roles/wasm/area.h"
#include "roles/wasm/machine.h"

enum { SLOWER = 4 }; /* an honest worker may be this many times slower than the validator */

struct dsdn_rerun_output dsdn_rerun_timed_out(void)
{
    struct dsdn_rerun_output out = {.bytes = 0};
    struct dsdn_wasm_extent empty = {.len = 0};
    dsdn_wasm_area_root(out.hash, 0, empty.root);
    dsdn_wasm_output_hash(DSDN_WASM_USED_UP, DSDN_ANSWER_TIME, &empty, out.hash);
    return out;
}

static bool same(const struct dsdn_rerun_output *a, const struct dsdn_rerun_output *b)
{
    return a->bytes == b->bytes && dsdn_equal32(a->hash, b->hash);
}

enum dsdn_finding dsdn_finding_of(const struct dsdn_rerun_claim *claim, const struct dsdn_rerun *runs, uint32_t cnt)
{
    const struct dsdn_rerun_output timed_out = dsdn_rerun_timed_out();
    const struct dsdn_rerun *last = &runs[cnt - 1];
    bool claims_timeout = same(&claim->output, &timed_out);
    if (same(&last->output, &timed_out))
        return claims_timeout && claim->allowed_ns == claim->limit_ns ? DSDN_FINDING_RIGHT : DSDN_FINDING_TOO_SLOW;
    if (same(&last->output, &claim->output)) return DSDN_FINDING_RIGHT;
    if (claims_timeout && claim->limit_ns && last->run_ns > claim->limit_ns / SLOWER) return DSDN_FINDING_NEAR_LIMIT;
    if (last->failed) return DSDN_FINDING_FAILED;
    if (cnt < 2) return DSDN_FINDING_RUN_AGAIN;
    return same(&runs[0].output, &last->output) ? DSDN_FINDING_WRONG : DSDN_FINDING_UNSTABLE;
}

const char *dsdn_finding_reason(enum dsdn_finding finding)
{
    switch (finding) {
    case DSDN_FINDING_RIGHT: return "the program gave the committed output";
    case DSDN_FINDING_WRONG: return "two runs of the program agree on a different output";
    case DSDN_FINDING_TOO_SLOW: return "the program did not finish in time on this machine";
    case DSDN_FINDING_NEAR_LIMIT: return "the worker reported a timeout, and the program needs over a quarter of its time limit here";
    case DSDN_FINDING_FAILED: return "the program fails on this machine";
    case DSDN_FINDING_UNSTABLE: return "two runs of the program gave different outputs";
    default: return "the program has to run again";
    }
}
