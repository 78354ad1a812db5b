#include "sinks/transfer/pace.h"

#include <assert.h>
#include <sys/param.h>

enum { MEASURE_MS = 5000, LONG_TO_GO_US = 30000000, TRIAL_EVERY_MS = 60000, LINE_KNOWN_MS = 600000 };

static void end_trial(struct pace *p, struct line_pace *line, uint64_t leaf_us, uint64_t now_ms)
{
    assert(p->in_trial);
    *line = (struct line_pace){MIN(leaf_us, p->left_leaf_us), now_ms + LINE_KNOWN_MS};
    *p = (struct pace){.next_trial_ms = now_ms + TRIAL_EVERY_MS};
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
    if (p->in_trial) {
        bool was_better =
            p->left_rest_us < rest_us - rest_us / 8; /* going back costs the leaves that are under way */
        end_trial(p, line, leaf_us, now_ms);
        return was_better ? PACE_GO_BACK : PACE_STAY;
    }
    bool fits_line = now_ms < line->until_ms && leaf_us <= 2 * line->leaf_us;
    if (fits_line || rest_us < LONG_TO_GO_US || now_ms < p->next_trial_ms) return PACE_STAY;
    *p = (struct pace){.in_trial = true, .left_leaf_us = leaf_us, .left_rest_us = rest_us};
    return PACE_TRY_ANOTHER;
}
