/* merge.c: `shard merge DIR`: collects the results, joins header chains, and runs the verifier. */
#include "products/audit/shard/merge.h"

#include "products/audit/list.h"
#include "products/audit/tell/members.h"
#include "log/text/plural.h"
#include "log/typed.h"

#include <stdlib.h>
#include <sys/stat.h>

/* ---- results ---- */

static void name_task(struct merge *m, uint32_t task, const char *why, bool force)
{
    m->repeat[task] = true;
    fprintf(m->options.err, "repeat task %u%s: %s\n", task, force ? " with --force" : "", why);
}

static int read_workers(struct merge *m, const char *list, struct dsdn_error *error)
{
    m->workers = calloc(strlen(list) / 64 + 1, sizeof *m->workers);
    if (!m->workers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    for (;;) {
        size_t len = strcspn(list, ",");
        int rc = dsdn_typed_hex("each of the comma-separated public keys of --workers", list, len, m->workers[m->worker_cnt++], 32, error);
        if (rc || !list[len]) return rc;
        list += len + 1;
    }
}

static int read_result(struct merge *m, uint32_t task, struct dsdn_error *error)
{
    struct result *r = &m->results[task];
    int rc = result_read(m->plan, task, r, error);
    if (rc) return rc;
    bool listed = !m->worker_cnt;
    for (uint32_t i = 0; i < m->worker_cnt; i++) listed |= !dsdn_zero32(r->worker) && dsdn_equal32(m->workers[i], r->worker);
    if (!listed) return dsdn_fail(error, DSDN_E_UNVERIFIED, "the result is not signed by a key of --workers");
    if (r->faulty) return DSDN_OK;
    if (r->range.done.next < r->end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "it has not finished");
    return m->plan->mode == SHARD_HEIGHTS ? heights_add(&m->heights, m->plan, r, error) : result_check_state(m->plan, r, error);
}

/* Trust runs down from `above`, the header before task `end`, until a task is missing or faulty. */
static void join_headers(struct merge *m, uint32_t end, const uint8_t *above)
{
    for (uint32_t task = end; task-- && !m->repeat[task] && !m->results[task].faulty;) {
        const struct range *range = &m->results[task].range;
        if (!dsdn_equal32(range->last_root, above)) {
            name_task(m, task, "its headers are not of the chain of the trusted header", true);
            return;
        }
        above = range->first_root;
    }
}

static int verify_header(const struct merge *m, uint64_t height, struct dsdn_origin *header, struct dsdn_error *error)
{
    struct celestia node;
    int rc = celestia_bind(&node, m->options.arguments.items[0], &m->options, error);
    if (!rc) rc = celestia_verify_header(&node, height, false, header, error);
    celestia_release(&node);
    return rc;
}

/* A faulty task cuts off the tasks below it from the plan's last header, so the node has to prove their last
 * one. */
static int join_below_doubted(struct merge *m, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_origin header;
    if (!m->doubted || m->doubted == m->plan->task_cnt) return DSDN_OK;
    for (uint32_t task = 0; task < m->plan->task_cnt; task++)
        if (m->repeat[task]) return DSDN_OK; /* nothing will be replayed */
    int rc = verify_header(m, m->plan->tasks[m->doubted].first - 1, &header, &why);
    m->unlinked = is_false_or_damaged(rc);
    if (rc && !m->unlinked) return *error = why, rc;
    if (!rc) join_headers(m, m->doubted, header.hash);
    return DSDN_OK;
}

static int collect(void *self, struct dsdn_error *error)
{
    struct merge *m = self;
    char list[256] = "";
    size_t len = 0;
    uint32_t cnt = 0;
    m->doubted = m->plan->task_cnt;
    for (uint32_t task = 0; task < m->plan->task_cnt; task++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = options_stopped(&m->options) ? dsdn_fail(&why, DSDN_E_INTERRUPTED, "interrupted") : read_result(m, task, &why);
        if (rc == DSDN_E_NO_MEMORY || rc == DSDN_E_INTERRUPTED) return *error = why, rc;
        if (rc) name_task(m, task, why.message, false);
        if (m->results[task].faulty && task < m->doubted) m->doubted = task;
    }
    if (m->plan->mode == SHARD_HEIGHTS) {
        join_headers(m, m->plan->task_cnt, m->plan->top);
        int rc = join_below_doubted(m, error);
        if (rc) return rc;
    }
    for (uint32_t task = 0; task < m->plan->task_cnt; task++) {
        if (m->repeat[task] && len < sizeof list - 16)
            len += (size_t)snprintf(list + len, sizeof list - len, "%s%u", cnt ? ", " : "", task);
        else if (m->repeat[task])
            strcpy(list + len, ", ...");
        cnt += m->repeat[task];
    }
    if (!cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%u of %s no usable result; repeat %s %s", cnt,
                     COUNTED(m->plan->task_cnt, "task has", "tasks have"), cnt == 1 ? "task" : "tasks", list);
}

/* ---- by heights ---- */

static int give_height(void *self, struct feed_reader *node, uint64_t height, struct dsdn_da_height *out,
                       struct dsdn_error *error)
{
    struct merge *m = self;
    const struct plan *plan = m->plan;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (height < plan->tasks[0].first) return feed_from_reader(node, height, out, error);
    if (m->doubted < plan->task_cnt && (m->unlinked || height >= plan->tasks[m->doubted].first)) {
        int rc = feed_from_reader(node, height, out, error);
        if (rc || height + 1 < plan->tasks[m->doubted].end) return rc;
        return merge_repeat(m, m->doubted, "it reported a problem that the node does not show now", error);
    }
    int rc = heights_get(&m->heights, plan, height, out, &why);
    if (rc == DSDN_E_NO_MEMORY) return *error = why, rc;
    const uint32_t task = (uint32_t)LIST_PLACE(plan->tasks, plan->task_cnt - 1, end, height + 1);
    if (rc) return merge_repeat(m, task, why.message, error);
    if (height == plan->anchor.height && !dsdn_equal32(out->hash, plan->anchor.hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header is not the trusted one", (unsigned long long)height);
    return DSDN_OK;
}

/* ---- by days ---- */

static const struct range *give_range(void *self, size_t task)
{
    const struct merge *m = self;
    return task < m->plan->task_cnt && !result_is_outdated(m->plan, &m->results[task]) ? &m->results[task].range : NULL;
}

/* ---- the command ---- */

static int opened(void *self, struct run *run, struct dsdn_error *error)
{
    return plan_check_genesis(((struct merge *)self)->plan, &run->input.genesis, error);
}

static void put_shards(void *self, struct dsdn_text *t)
{
    const struct merge *m = self;
    dsdn_text_key(t, "shards");
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "plan", m->plan->id, 32);
    dsdn_text_member_string(t, "mode", shard_mode_name(m->plan->mode));
    dsdn_text_member_u64(t, "tasks", m->plan->task_cnt);
    member_bool(t, "signed", m->worker_cnt > 0);
    dsdn_text_key(t, "repeat");
    dsdn_text_open(t, '[');
    for (uint32_t task = 0; task < m->plan->task_cnt; task++)
        if (m->repeat[task]) dsdn_text_u64(t, task);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

/* A log from the workers' heights rests on their word, so no other audit may continue it. */
static void keep_apart(struct merge *m)
{
    if (!m->options.state) return;
    (void)mkdir(m->options.state, 0777); /* a failure shows when the log is created */
    (void)snprintf(m->state, sizeof m->state, "%s/merge", m->options.state);
    m->options.state = m->state;
}

static int merge(struct merge *m, struct dsdn_error *error)
{
    const struct plan *plan = m->plan;
    struct run_hooks hooks = {.self = m, .before = collect, .opened = opened, .json = put_shards,
                              .caveat = "the workers are trusted to have run this program"};
    hooks.implied_pins = plan->header_pinned ? 0 : PIN_SET(PIN_HEADER);
    m->results = calloc(plan->task_cnt, sizeof *m->results);
    if (!m->results) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    m->options.verify = true;
    m->given = (struct given_heights){plan->tasks[plan->task_cnt - 1].end - 1, plan->anchor, plan->top, give_height, m};
    if (plan->mode == SHARD_HEIGHTS) {
        m->options.given = &m->given;
        keep_apart(m);
    } else if (plan->mode == SHARD_DAYS) {
        hooks.ranges = give_range;
    } else {
        merge_batches_hook(m, &hooks);
    }
    int rc = replay_hooked(&m->options, &hooks, error);
    for (uint32_t task = 0; task < plan->task_cnt; task++) range_free(&m->results[task].range);
    return rc;
}

int shard_merge(const struct audit_options *o, struct dsdn_error *error)
{
    struct merge *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = o->workers ? read_workers(m, o->workers, error) : DSDN_OK;
    if (!rc) rc = plan_open(o, &m->plan, &m->options, error);
    if (!rc) rc = merge(m, error);
    heights_release(&m->heights);
    plan_close(m->plan);
    free(m->results);
    free(m->workers);
    free(m);
    return rc;
}
