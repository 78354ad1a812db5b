#include "sinks/transfer/pace.h"

#include <assert.h>
#include <sys/param.h>

enum { MEASURE_MS = 5000, LONG_TO_GO_US = 30000000, TRIAL_EVERY_MS = 60000, LINE_KNOWN_MS = 600000 };
enum {
    SILENT_LEAVES = 4,        /* a holder is silent once it should have taken so many */
    WORTH_MOVING_US = 5000000 /* replaces LONG_TO_GO_US if the line is known to be faster */
};

static void end_trial(struct pace *p, struct line_pace *line, uint64_t leaf_us, uint64_t now_ms)
{
    assert(p->in_trial);
    p->in_trial = false;
    if (!p->left_leaf_us) return;
    *line = (struct line_pace){MIN(leaf_us, p->left_leaf_us), now_ms + LINE_KNOWN_MS};
    p->next_trial_ms = now_ms + TRIAL_EVERY_MS;
}

static enum pace_advice begin_trial(struct pace *p, uint32_t there, uint64_t leaf_us, uint64_t rest_us)
{
    assert(!p->in_trial);
    p->in_trial = true;
    p->since_ms = 0;
    p->left_leaves = there;
    p->left_leaf_us = leaf_us;
    p->left_rest_us = rest_us;
    return PACE_TRY_ANOTHER;
}

static enum pace_advice go_back(struct pace *p)
{
    p->since_ms = 0;
    p->leaf_us = p->left_leaf_us;
    return PACE_GO_BACK;
}

void pace_cancel_trial(struct pace *p, struct line_pace *line, uint64_t now_ms)
{
    end_trial(p, line, UINT64_MAX, now_ms);
}

/* The time for a leaf, or 0 until a measurement ends.  None begins before the holder has said which leaves it
 * has. */
static uint64_t measure(struct pace *p, uint32_t there, uint64_t now_ms)
{
    bool is_running = p->since_ms && there >= p->since_leaves;
    if (!there || (is_running && now_ms < p->since_ms + MEASURE_MS)) return 0;
    uint64_t leaf_us = is_running ? (now_ms - p->since_ms) * 1000 / MAX(there - p->since_leaves, 1) : 0;
    p->since_ms = now_ms;
    p->since_leaves = there;
    return leaf_us;
}

enum pace_advice pace_advise(struct pace *p, struct line_pace *line, uint32_t there, uint32_t leaves,
                             uint64_t now_ms)
{
    uint64_t leaf_us = there < leaves ? measure(p, there, now_ms) : 0;
    if (!leaf_us) return PACE_STAY;
    uint64_t rest_us = leaf_us * (leaves - there);
    p->leaf_us = leaf_us;
    if (p->in_trial) {
        const bool was_measured = p->left_leaf_us != 0;
        /* Going back costs the leaves that are under way. */
        const bool was_better =
            was_measured ? p->left_rest_us < rest_us - rest_us / 8 : p->left_leaves > there;
        end_trial(p, line, leaf_us, now_ms);
        if (was_better) return go_back(p);
    }
    bool fits_line = now_ms < line->until_ms && leaf_us <= 2 * line->leaf_us;
    if (fits_line || rest_us < LONG_TO_GO_US || now_ms < p->next_trial_ms) return PACE_STAY;
    return begin_trial(p, there, leaf_us, rest_us);
}

enum pace_advice pace_advise_on_silence(struct pace *p, struct line_pace *line, uint32_t there,
                                        uint32_t leaves, uint64_t silent_ms, uint64_t now_ms)
{
    assert(there <= leaves);
    const uint64_t usual_us = p->leaf_us ? p->leaf_us : now_ms < line->until_ms ? line->leaf_us : 0;
    const uint64_t silent_us = silent_ms * 1000, rest_us = silent_us * (leaves - there);
    if (silent_us <= SILENT_LEAVES * usual_us) return PACE_STAY;
    if (rest_us < (usual_us ? WORTH_MOVING_US : LONG_TO_GO_US)) return PACE_STAY;
    if (p->in_trial) {
        pace_cancel_trial(p, line, now_ms);
        return go_back(p);
    }
    if (now_ms < p->next_silence_ms) return PACE_STAY;
    p->next_silence_ms = now_ms + TRIAL_EVERY_MS;
    return begin_trial(p, there, 0, 0);
}
