/* plan_file.c: DIR/plan. */
#include "products/audit/shard/shard.h"

#include "products/audit/decide/words.h"
#include "products/audit/heights/days.h"
#include "products/audit/tell/members.h"

#include <stdlib.h>

#define TAG "dsdn/shard-plan/1"

static const char *const modes[] = {"heights", "checkpoints", "signatures", "days"};

static const struct member plan_members[] = {
    MEMBER_OPTIONAL(struct plan, source, STRING, "source"),
    MEMBER(struct plan, genesis, HASH, "genesis"),
    MEMBER(struct plan, pinned, FLAG, "pinned"),
    MEMBER_OPTIONAL(struct plan, trusted_state, STRING, "trusted_state"),
    MEMBERS_END(struct plan),
};

static const struct member anchor_members[] = {
    MEMBER_OPTIONAL(struct plan, header_pinned, FLAG, "header_pinned"),
    MEMBER(struct plan, anchor.height, NUMBER, "anchor_height"),
    MEMBER(struct plan, anchor.hash, HASH, "anchor_hash"),
    MEMBER(struct plan, top, HASH, "top"),
    MEMBERS_END(struct plan),
};

static const struct member task_members[] = {
    MEMBER(struct task, first, NUMBER, "first"),
    MEMBER(struct task, end, NUMBER, "end"),
    MEMBER_OPTIONAL(struct task, checkpoint, STRING, "checkpoint"),
    MEMBERS_END(struct task),
};

const char *shard_mode_name(enum shard_mode mode)
{
    return modes[mode];
}

const char *task_path(const struct plan *plan, uint32_t task, const char *ending, char path[SHARD_PATH])
{
    snprintf(path, SHARD_PATH, "%.4000s/%u.%s", plan->dir, task, ending);
    return path;
}

int plan_write(struct plan *plan, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, SHARD_FILE_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "format", SHARD_FORMAT);
    dsdn_text_member_string(t, "mode", modes[plan->mode]);
    members_write(t, plan_members, plan);
    if (plan_has_anchor(plan)) {
        member_bool(t, "anchored", plan->anchor.source != DSDN_ANCHOR_NODE);
        members_write(t, anchor_members, plan);
    }
    members_write_list(t, "tasks", task_members, plan->tasks, plan->task_cnt);
    return sealed_write(DSDN_FILE_IN(plan->dir, "plan"), TAG, t, NULL, plan->id, error);
}

static bool read_tasks(struct plan *plan, const json_t *list)
{
    size_t cnt = json_array_size(list);
    if (!cnt || cnt > SHARD_TASKS_MAX) return false;
    for (size_t i = 0; i < cnt; i++) {
        struct task *task = &plan->tasks[i];
        if (!members_read(json_array_get(list, i), task_members, task) || task->first >= task->end || task->end > INT64_MAX || (i && task->first != task[-1].end) ||
            (task->checkpoint != NULL) != (i && plan->mode == SHARD_CHECKPOINTS))
            return false;
    }
    plan->task_cnt = (uint32_t)cnt;
    return true;
}

static bool read_members(struct plan *plan, const json_t *object)
{
    const char *mode = json_string_value(json_object_get(object, "mode"));
    for (plan->mode = SHARD_HEIGHTS; !mode || strcmp(mode, modes[plan->mode]) != 0; plan->mode++)
        if (plan->mode == SHARD_DAYS) return false;
    if (!members_read(object, plan_members, plan) || !read_tasks(plan, json_object_get(object, "tasks"))) return false;
    if (!plan_has_anchor(plan)) return true;
    plan->anchor.source = json_is_true(json_object_get(object, "anchored")) ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_NODE;
    return (plan->tasks[0].first || plan->mode == SHARD_DAYS) && members_read(object, anchor_members, plan);
}

int plan_decode(struct plan *plan, struct dsdn_view file, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct seal seal;
    int rc = sealed_decode(file, TAG, &document, &seal, error);
    if (rc) return rc;
    plan->document = document;
    memcpy(plan->id, seal.checksum, 32);
    return read_members(plan, document.root) ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "this is not a valid plan");
}

/* The plan names the source, the trusted header and the node that gets the token.  Whoever can replace it can make honest workers
 * sign results for another chain, so signatures mean nothing unless the plan is fixed too. */
static int check_expected(const struct plan *plan, const struct audit_options *o, struct dsdn_error *error)
{
    uint8_t expected[32];
    if (!o->expect_plan && (o->workers || o->worker_key))
        return dsdn_fail(error, DSDN_E_USAGE, "--workers and --worker-key require --expect-plan with the checksum that `shard plan` printed");
    if (!o->expect_plan) return DSDN_OK;
    int rc = options_hex32("expect-plan", o->expect_plan, expected, error);
    if (rc || dsdn_equal32(expected, plan->id)) return rc;
    return dsdn_fail_at(error, DSDN_E_UNVERIFIED, plan->dir, DSDN_NO_OFFSET, "the plan is not the one that --expect-plan names");
}

static int bind_options(struct plan *plan, const struct audit_options *o, struct audit_options *bound,
                        struct dsdn_error *error)
{
    const char *source = o->source ? o->source : plan->source;
    if (o->trusted_header || o->trusted_state || o->witness.cnt || o->to)
        return dsdn_fail(error, DSDN_E_USAGE, "--trusted-header, --trusted-state, --witness and --to belong to `shard plan`");
    if (plan->mode == SHARD_DAYS && (!source || !days_named(source)))
        return dsdn_fail(error, DSDN_E_USAGE, "this plan needs a folder of days; pass its URL or path with --source");
    if (!source)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the plan does not contain the node's URL, because it may contain a secret; add --source celestia:URL");
    if (celestia_named(source) != (plan->mode == SHARD_HEIGHTS) ||
        (!plan_has_anchor(plan) && !is_directory(source) && !is_regular(source)))
        return o->source ? dsdn_fail(error, DSDN_E_USAGE, "for this plan, --source must be %s",
                                     plan->mode == SHARD_HEIGHTS ? "celestia:URL" : "an existing archive or log directory")
                         : dsdn_fail(error, DSDN_E_NOT_FOUND, "the plan's log is not at %.200s; use --source to say where it is", source);
    snprintf(plan->genesis_path, sizeof plan->genesis_path, "%.4000s/genesis.json", plan->dir);
    snprintf(plan->trusted_header, sizeof plan->trusted_header, "%llu:%s", (unsigned long long)plan->anchor.height, HEX(plan->anchor.hash));
    bound->arguments = (struct audit_list){{source}, 1};
    if (!is_regular(plan->genesis_path)) dsdn_hex_encode(plan->genesis, 32, plan->genesis_path); /* it was given as a hash */
    if (!o->genesis && plan->pinned) bound->genesis = plan->genesis_path;
    bound->trusted_state = plan->trusted_state;
    bound->trusted_header = plan_has_anchor(plan) ? plan->trusted_header : NULL;
    return DSDN_OK;
}

int plan_open(const struct audit_options *o, struct plan **out, struct audit_options *bound, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    struct plan *plan = *out = calloc(1, sizeof *plan);
    *bound = *o;
    if (!plan) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    plan->dir = o->arguments.items[1];
    if (strlen(plan->dir) > SHARD_DIR_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the directory name is too long");
    const char *path = DSDN_FILE_IN(plan->dir, "plan");
    int rc = dsdn_io_read_file(&dsdn_io_system, path, SHARD_FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = plan_decode(plan, (struct dsdn_view){bytes, len}, error);
    free(bytes);
    if (rc) return dsdn_error_at(error, path, DSDN_NO_OFFSET), rc;
    rc = check_expected(plan, o, error);
    return rc ? rc : bind_options(plan, o, bound, error);
}

void plan_close(struct plan *plan)
{
    if (plan) dsdn_json_unload(&plan->document);
    free(plan);
}

int plan_check_genesis(const struct plan *plan, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    if (dsdn_equal32(plan->genesis, genesis->hash)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, plan->dir, DSDN_NO_OFFSET, "the plan was made for another network");
}
