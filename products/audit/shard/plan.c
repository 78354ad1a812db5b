/* plan.c: `shard plan SOURCE --shards N -o DIR`, and the choice among the three commands. */
#include "products/audit/audit.h"
#include "products/audit/decide/words.h"
#include "products/audit/shard/shard.h"
#include "log/array.h"

#include "products/audit/heights/confirm.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/plan/ignored.h"
#include "products/audit/parallel/division.h"
#include "net/clock.h"
#include "log/text/plural.h"
#include "net/url.h"
#include "statemachine/rules.h"
#include "views/modules/catalogue_load.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { SAMPLES_PER_STRETCH = 8, STRETCHES_MAX = 128 };

/* A place at which a task may begin. */
struct border {
    uint64_t at, bytes; /* a height or batch, and the bytes before it */
    const char *checkpoint; /* of the planner's points; may be NULL */
};

struct planner {
    const struct audit_options *options;
    struct plan plan;
    struct border *borders; /* ascending; the first is the start and the last is the end */
    size_t border_cnt, border_cap;
    struct points points; /* in --checkpoints */
    char dir[PATH_MAX], source[PATH_MAX], checkpoints[PATH_MAX], trusted_state[PATH_MAX + 65];
    char module[PATH_MAX];
};

static int add_border(struct planner *p, uint64_t at, uint64_t bytes, const char *checkpoint, struct dsdn_error *error)
{
    if (!ARRAY_ADD(p->borders, p->border_cnt, p->border_cap, (struct border){at, bytes, checkpoint}))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu borders of tasks", p->border_cnt + 1);
    return DSDN_OK;
}

/* Each task ends at the border nearest to an equal share of what is left. */
static void divide(struct planner *p)
{
    const struct border *b = p->borders;
    size_t last = p->border_cnt - 1;
    uint64_t left = p->options->shards < last ? p->options->shards : last;
    for (size_t from = 0, to; left; from = to, left--) {
        uint64_t goal = b[from].bytes + (b[last].bytes - b[from].bytes) / left;
        for (to = left == 1 ? last : from + 1; to + left <= last && b[to].bytes + b[to + 1].bytes < 2 * goal;) to++;
        p->plan.tasks[p->plan.task_cnt++] = (struct task){b[from].at, b[to].at, b[from].checkpoint};
    }
}

static int absolute(const char *path, char out[PATH_MAX], struct dsdn_error *error)
{
    if (!realpath(path, out)) return dsdn_fail_errno(error, errno, "cannot find %.200s", path);
    return strlen(out) > SHARD_DIR_MAX ? dsdn_fail(error, DSDN_E_USAGE, "the path %.200s is too long", path) : DSDN_OK;
}

/* ---- by batches ---- */

/* Adds a border for each checkpoint of this network that lies strictly inside the log. */
static int add_checkpoints(struct planner *p, uint64_t first, uint64_t end, struct dsdn_error *error)
{
    const size_t start = p->border_cnt;
    int rc = absolute(p->options->checkpoints, p->checkpoints, error);
    if (!rc) rc = points_scan(&p->points, p->checkpoints, p->plan.genesis, p->options->err, error);
    for (size_t i = 0; !rc && i < p->points.cnt; i++) {
        const uint64_t at = p->points.list[i].claimed.next;
        if (at > first && at < end) rc = add_border(p, at, 0, p->points.list[i].path, error);
    }
    if (rc || p->border_cnt > start || p->options->shards == 1) return rc;
    return dsdn_fail_at(error, DSDN_E_NOT_FOUND, p->checkpoints, DSDN_NO_OFFSET,
                        "the directory has no checkpoint of this network between the log's first and last batch; "
                        "write some with `--verify --keep-checkpoints DIR`, or plan without --checkpoints");
}

/* Damage is left to the tasks: a batch that cannot be read counts like the one before it. */
static int weigh_batches(struct planner *p, struct dsdn_source *source, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    uint64_t len = 1;
    bool readable = true;
    for (size_t i = 1; i < p->border_cnt && !options_stopped(p->options); i++) {
        struct border *b = &p->borders[i];
        uint64_t at = b[-1].at;
        b->bytes = b[-1].bytes;
        if (i == 1 || !readable) readable = !dsdn_source_seek(source, at, NULL);
        for (; at < b->at && (readable = readable && !dsdn_source_next(source, &buffer, &record, NULL)); at++)
            b->bytes += len = record.len;
        b->bytes += (b->at - at) * len;
    }
    dsdn_buffer_free(&buffer);
    return options_check_stop(p->options, error);
}

static int plan_batches(struct planner *p, struct input *input, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    struct conditions conditions = conditions_make(o);
    struct session session;
    int rc = session_begin(&session, input, &conditions, NULL, 0, error); /* a pruned log starts at its checkpoint */
    if (rc) return rc;
    session_end(&session);
    uint64_t first = session.begin, end = input->source->first + input->source->count;
    if (first >= end) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source contains no batches");
    p->plan.mode = o->checkpoints ? SHARD_CHECKPOINTS : SHARD_SIGNATURES;
    rc = add_border(p, first, 0, NULL, error);
    if (!rc && o->checkpoints) rc = add_checkpoints(p, first, end, error);
    uint64_t step = (end - first) / (UINT64_C(256) * SHARD_TASKS_MAX) + 1;
    for (uint64_t at = first + step; !rc && !o->checkpoints && at < end; at += step) rc = add_border(p, at, 0, NULL, error);
    if (!rc) rc = add_border(p, end, 0, NULL, error);
    return rc ? rc : weigh_batches(p, input->source, error);
}

/* ---- by heights ---- */

/* Where a follower starts, and which header it trusts unless the user names one. */
static int first_height(struct planner *p, struct celestia *node, uint64_t *first, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    char dir[INPUT_DIR_MAX], path[PATH_MAX];
    const char *file;
    uint8_t root[32];
    struct dsdn_follow *follow = NULL;
    int rc = temporary_directory(dir, sizeof dir, error);
    if (!rc) rc = feed_follow(dir, &node->genesis, o, o->trusted_state, &follow, error);
    if (!rc) *first = dsdn_follow_want(follow);
    if (!rc && !o->trusted_header) dsdn_follow_anchor(follow, &node->pin_height, node->pin_hash);
    dsdn_follow_close(follow);
    temporary_remove(dir);
    if (rc || !o->trusted_state || !dsdn_follow_read_trusted(o->trusted_state, root, &file)) return rc;
    rc = absolute(file, path, error);
    if (!rc) snprintf(p->trusted_state, sizeof p->trusted_state, "%.64s:%s", o->trusted_state, path);
    p->plan.trusted_state = p->trusted_state;
    return rc;
}

static int verify_top(struct planner *p, struct celestia *node, uint64_t last, const struct place *to, struct dsdn_error *error)
{
    struct feed_reader source = {.options = p->options, .timeout_ms = node->timeout_ms};
    struct dsdn_da_height top;
    int rc = celestia_reader(node, last, last, false, NULL, &source.reader, error);
    if (!rc) rc = feed_from_reader(&source, last, &top, error);
    if (!rc && to->kind == PLACE_TIME && top.time_ms <= to->number)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the node ends at height %llu, before --to", (unsigned long long)last);
    if (!rc && !to->kind) rc = coverage_check_age(top.time_ms, 0, clock_time(), error);
    if (!rc) {
        memcpy(p->plan.top, top.hash, 32);
        p->plan.anchor = dsdn_reader_anchor(source.reader);
        rc = witnesses_require(node, &top, error);
    }
    dsdn_reader_free(source.reader);
    return rc;
}

/* Estimates the bytes of each stretch from a few heights.  The largest is left out, because a single large blob says
 * nothing about its neighbours. */
static int weigh_heights(struct planner *p, struct celestia *node, uint64_t first, uint64_t end, struct dsdn_error *error)
{
    uint64_t cnt = end - first, stretches = 2 * p->options->shards, bytes = 0;
    uint64_t heights[STRETCHES_MAX * SAMPLES_PER_STRETCH], sizes[STRETCHES_MAX * SAMPLES_PER_STRETCH];
    if (stretches > STRETCHES_MAX) stretches = STRETCHES_MAX;
    if (stretches > cnt / SAMPLES_PER_STRETCH) stretches = cnt / SAMPLES_PER_STRETCH + 1;
    size_t sample_cnt = stretches * SAMPLES_PER_STRETCH;
    for (size_t i = 0; i < sample_cnt; i++) heights[i] = first + cnt * i / sample_cnt;
    celestia_sizes(node, heights, sample_cnt, sizes);
    uint64_t step = cnt / (UINT64_C(256) * SHARD_TASKS_MAX) + 1;
    int rc = DSDN_OK;
    for (uint64_t at = first; !rc && at < end; at += step) {
        const uint64_t *size = sizes + (at - first) * stretches / cnt * SAMPLES_PER_STRETCH;
        uint64_t sum = 0, largest = 0;
        for (int i = 0; i < SAMPLES_PER_STRETCH; i++) {
            sum += size[i];
            if (size[i] > largest) largest = size[i];
        }
        rc = add_border(p, at, bytes, NULL, error);
        bytes += ((sum - largest) / (SAMPLES_PER_STRETCH - 1) + 1) * (end - at < step ? end - at : step);
    }
    return rc ? rc : add_border(p, end, bytes, NULL, error);
}

static int plan_heights(struct planner *p, struct celestia *node, struct dsdn_error *error)
{
    uint64_t first = 0, last = 0;
    struct place to;
    struct dsdn_url url;
    p->plan.mode = SHARD_HEIGHTS;
    p->plan.source = dsdn_url_parse(node->url, &url) && dsdn_url_is_origin(&url) ? p->options->arguments.items[1] : NULL;
    int rc = options_place("to", p->options->to, PLACE_HEIGHT | PLACE_TIME, &to, error);
    if (!rc) rc = celestia_end(node, &last, error);
    if (!rc) rc = first_height(p, node, &first, error);
    if (!rc && first == node->genesis.event.da_start) rc = celestia_check_genesis(node, error);
    if (!rc && first > last)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "there are no heights to read up to height %llu", (unsigned long long)last);
    if (!rc && to.kind == PLACE_TIME) rc = celestia_height_after(node, to.number, first, &last, error);
    if (!rc) rc = verify_top(p, node, last, &to, error);
    if (!rc && to.kind == PLACE_TIME && last == first) rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts after --to");
    if (!rc && to.kind == PLACE_TIME)
        (void)fprintf(p->options->err,
                      "dsdn-replay: warning: the plan ends at height %llu, the first after --to, where the period's last batches may "
                      "not be final; for the verdict of a closed period, use --verify --to\n",
                      (unsigned long long)last);
    return rc ? rc : weigh_heights(p, node, first, last + 1, error);
}

/* ---- by days ---- */

/* The workers verify the chain through that header.  This spares them a plan that must fail. */
static int check_header_of_days(const struct division *d, const char *source, struct dsdn_error *error)
{
    struct proofs_place place = {.options = &d->options, .genesis = &d->input.genesis, .days = source};
    struct dsdn_origin found;
    if (!d->options.trusted_header) return DSDN_OK;
    return proof_source_link(&place, &d->pin, d->pin.height, &found, error);
}

/* The last task ends at the newest checkpoint, and the merge verifies the rest. */
static int plan_days(struct planner *p, const char *source, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    struct division d;
    if (o->to || o->trusted_state || o->witness.cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "--to, --trusted-state and --witness are for a Celestia node");
    int rc = division_open(&d, source, o, error);
    division_tell(&d, o->err);
    if (!rc) rc = check_header_of_days(&d, source, error);
    for (size_t i = 0; !rc && i < d.points.cnt; i++)
        rc = add_border(p, d.points.list[i].claimed.next, (uint64_t)division_work_before(&d, i), NULL, error);
    if (!rc && !mirror_is_url(source)) rc = absolute(source, p->source, error);
    p->plan.mode = SHARD_DAYS;
    p->plan.source = *p->source ? p->source : strchr(source, '@') ? NULL : source;
    p->plan.anchor = (struct dsdn_reader_anchor){.source = DSDN_ANCHOR_PINNED, .height = d.pin.height};
    memcpy(p->plan.anchor.hash, d.pin.hash, 32);
    memcpy(p->plan.genesis, d.input.genesis.hash, 32);
    division_close(&d);
    return rc;
}

static bool has_published_checkpoints(const char *source, const struct audit_options *o)
{
    struct dsdn_buffer list = {0};
    const bool found = !o->checkpoints && days_named(source) && points_load_list(source, o, &list);
    dsdn_buffer_free(&list);
    return found;
}

/* ---- the command ---- */

static int copy_genesis(const struct planner *p, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, p->options->genesis, SHARD_FILE_MAX, &bytes, &len, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, DSDN_FILE_IN(p->dir, "genesis.json"), bytes, len, error);
    free(bytes);
    return rc;
}

static int write_scripts(const struct planner *p, struct dsdn_error *error)
{
    char source[PATH_MAX], module[PATH_MAX];
    const char *shared[4] = {NULL}, **next = shared;
    memcpy(source, p->source, sizeof source);
    memcpy(module, p->module, sizeof module);
    if (*source) *next++ = is_directory(source) ? source : dirname(source);
    if (*p->checkpoints) *next++ = p->checkpoints;
    if (*module) *next = dirname(module);
    return scripts_write(&p->plan, shared, error);
}

static int write_files(struct planner *p, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    if (mkdir(o->output, 0777) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "cannot create %.200s", o->output);
    int rc = absolute(o->output, p->dir, error);
    p->plan.dir = p->dir;
    if (!rc && catalogue_loaded(0)) {
        rc = absolute(catalogue_module(catalogue_loaded(0))->path, p->module, error);
        p->plan.module = p->module;
        const struct dsdn_rules *rules = catalogue_loaded(0)->rules;
        if (!rc && rules && !dsdn_zero32(rules->stands_for))
            (void)snprintf(p->module + strlen(p->module), sizeof p->module - strlen(p->module), "@%s", HEX(rules->stands_for));
    }
    const char *paths[] = {p->dir, p->source, p->trusted_state, p->module};
    const uint32_t path_cnt = sizeof paths / sizeof *paths;
    for (uint32_t i = 0; !rc && i < path_cnt + p->plan.task_cnt; i++) {
        const char *text = i < path_cnt ? paths[i] : p->plan.tasks[i - path_cnt].checkpoint;
        if (text && !dsdn_utf8_valid((const uint8_t *)text, strlen(text)))
            rc = dsdn_fail_at(error, DSDN_E_USAGE, text, DSDN_NO_OFFSET, "the paths in a plan must be UTF-8");
    }
    if (!rc && p->plan.pinned && !genesis_is_hash(p->options->genesis)) rc = copy_genesis(p, error);
    if (!rc) rc = write_scripts(p, error);
    return rc ? rc : plan_write(&p->plan, error);
}

static void show(const struct planner *p)
{
    const struct plan *plan = &p->plan;
    const struct audit_options *o = p->options;
    fprintf(o->out, "%-13s %s\n%-13s %u\n%-13s %llu..%llu\n", "mode:", shard_mode_name(plan->mode), "tasks:", plan->task_cnt,
            plan->mode == SHARD_HEIGHTS ? "heights:" : "batches:", (unsigned long long)plan->tasks[0].first,
            (unsigned long long)plan->tasks[plan->task_cnt - 1].end - 1);
    fprintf(o->out, "%-13s %s\n", "plan:", HEX(plan->id));
    if (o->quiet) return;
    if (plan->task_cnt < o->shards)
        fprintf(o->err, "dsdn-replay: the log can be divided into only %s\n", COUNTED(plan->task_cnt, "task", "tasks"));
    if (!plan->source)
        fprintf(o->err, "dsdn-replay: the URL may contain a secret, so it is not in the plan; give --source to run and merge\n");
}

static int plan_log(struct planner *p, struct input *input, struct celestia *node, struct dsdn_error *error)
{
    const struct audit_options *o = p->options;
    const char *source = o->arguments.items[1];
    bool heights = celestia_named(source);
    const bool is_url = !heights && strstr(source, "://") && !is_directory(source) && !is_regular(source);
    if (is_url && !o->checkpoints)
        return dsdn_fail(error, DSDN_E_USAGE, "a URL is not a source by itself; for a Celestia node, write celestia:URL; a folder of days needs "
                                              "its " DAYS_CHECKPOINTS);
    if (((heights || is_url) && o->checkpoints) || (!heights && (o->to || o->trusted_state || o->trusted_header || o->witness.cnt)))
        return dsdn_fail(error, DSDN_E_USAGE, "--checkpoints is for an archive or a log directory; --to, --trusted-header, "
                                              "--trusted-state and --witness are for a Celestia node");
    int rc = heights ? celestia_bind(node, source, o, error) : absolute(source, p->source, error);
    if (!rc && !heights && !is_directory(p->source) && !is_regular(p->source))
        rc = dsdn_fail(error, DSDN_E_USAGE, "shard plan requires an archive file, a log directory or celestia:URL");
    if (!rc && !heights) rc = input_open(input, p->plan.source = p->source, o, error);
    if (rc) return rc;
    const struct dsdn_genesis *genesis = heights ? &node->genesis : &input->genesis;
    memcpy(p->plan.genesis, genesis->hash, 32);
    return heights ? plan_heights(p, node, error) : plan_batches(p, input, error);
}

static int plan(struct planner *p, struct input *input, struct celestia *node, struct dsdn_error *error)
{
    const char *source = p->options->arguments.items[1];
    p->plan.pinned = p->options->genesis != NULL;
    p->plan.header_pinned = pins_given(p->options) & PIN_SET(PIN_HEADER);
    int rc = has_published_checkpoints(source, p->options) ? plan_days(p, source, error) : plan_log(p, input, node, error);
    if (rc == DSDN_E_NOT_FOUND && p->plan.mode == SHARD_DAYS && is_directory(source)) rc = plan_log(p, input, node, error); /* all are too new */
    p->plan.needs_reading_key = p->options->reading_key && p->plan.mode != SHARD_HEIGHTS;
    if (!rc) divide(p);
    if (!rc) rc = write_files(p, error);
    if (!rc) show(p);
    return rc;
}

static int shard_plan(const struct audit_options *o, struct dsdn_error *error)
{
    struct input input = {0};
    struct celestia node = {0};
    if (!o->output || !o->shards || o->shards > SHARD_TASKS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "shard plan requires --shards N (1 to %u) and -o DIR", SHARD_TASKS_MAX);
    if (output_is_standard(o->output))
        return dsdn_fail(error, DSDN_E_USAGE, "a plan is a directory and cannot go to standard output; use -o DIR");
    if (o->expect_plan) return dsdn_fail(error, DSDN_E_USAGE, "--expect-plan belongs to `shard run` and `shard merge`");
    int rc = refuse_other_pins(o, PIN_SET(PIN_GENESIS) | PINS_OF_CHAIN, error);
    if (!rc) rc = output_taken(DSDN_FILE_IN(o->output, "plan"), o->force, error);
    if (rc) return rc;
    struct planner *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    p->options = o;
    rc = plan(p, &input, &node, error);
    points_free(&p->points);
    free(p->borders);
    celestia_release(&node);
    input_close(&input);
    free(p);
    return rc;
}

int audit_shard(const struct audit_options *o, struct dsdn_error *error)
{
    static const struct {
        const char *name, *takes;
        unsigned arguments;
        int (*run)(const struct audit_options *, struct dsdn_error *);
    } verbs[] = {{"plan", "SOURCE", 2, shard_plan}, {"run", "DIR and TASK", 3, shard_run}, {"merge", "DIR", 2, shard_merge}};
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(o->arguments.items[0], verbs[i].name) != 0) continue;
        if (o->arguments.cnt == verbs[i].arguments) return verbs[i].run(o, error);
        return dsdn_fail(error, DSDN_E_USAGE, "shard %s takes %s; see `dsdn-replay help shard`", verbs[i].name, verbs[i].takes);
    }
    return dsdn_fail(error, DSDN_E_USAGE, "shard expects plan, run or merge, not \"%.40s\"", o->arguments.items[0]);
}
