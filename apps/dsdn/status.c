/* status.c: `status`, `verify` and `why`. */
#include "apps/dsdn/deploy.h"

#include "apps/dsdn/stored.h"
#include "products/storage/client/files/names.h"
#include "products/storage/client/files/tier.h"
#include "products/storage/client/folders/address.h"
#include "client/light.h"
#include "client/operator/operator.h"
#include "client/operator/survey.h"
#include "products/compute/client/work/endings.h"
#include "client/money/work_account.h"
#include "products/compute/client/work/workloads.h"
#include "roles/dsdn.h"
#include "roles/storage/chunk.h"
#include "products/storage/files/outlook.h"
#include "views/client/report_placement.h"
#include "views/reports/slot_run.h"

struct printing {
    struct dsdn_file_status status;
    bool has_summary;
};

static const char *remark(const struct dsdn_file_status *f)
{
    if (f->copies >= f->wanted) return "";
    if (f->unreachable) return spoken(": the others are on nodes that do not respond");
    return f->repairing ? spoken(": more are being made") : spoken(": no further copy is assigned; see `dsdn why`");
}

static void print_margin(const struct dsdn_file_status *f, uint32_t copies)
{
    if (copies)
        say_line(spoken("erasure code %u+%u, %s: %u more of its nodes can fail"), f->erasure_data, f->erasure_parity,
                 SPOKEN_COUNTED(f->zones, "zone", "zones"), copies - 1);
    else
        say_line(spoken("erasure code %u+%u: too few pieces are available"), f->erasure_data, f->erasure_parity);
}

static void print_summary(struct printing *p)
{
    const struct dsdn_file_status *f = &p->status;
    char date[REPORT_DATE_LEN];
    if (p->has_summary || !f->wanted) return;
    p->has_summary = true;
    if (f->deleted)
        puts(spoken("deleted by its owner"));
    else if (f->erasure_data)
        print_margin(f, f->copies);
    else
        say_line(spoken("%u of %u copies, %s%s"), f->copies, f->wanted, SPOKEN_COUNTED(f->zones, "zone", "zones"), remark(f));
    if (!f->deleted && f->operators) say_line(spoken("held by %s"), SPOKEN_COUNTED(f->operators, "operator", "operators"));
    if (f->locked_ms) say_line(spoken("locked until %s"), report_date(spoken, f->locked_ms, date));
}

static void print_copy(void *self, const struct dsdn_copy *copy)
{
    char id[17];
    print_summary(self);
    dsdn_hex_encode(copy->node, 8, id);
    printf("  chunk %u  %-8s  node %s  zone %s\n", copy->chunk, client_describe_copy_state(copy->state), id, copy->zone);
    client_describe_copy(answer_item("replicas"), copy);
}

static void note_status(const struct session *s, const struct dsdn_file_status *status, bool verified)
{
    client_describe_file_status(answer_details(), status, verified);
    session_note_file(s, status->object);
}

static int check_file_days(const struct session *s, const struct dsdn_file_status *f,
                           struct dsdn_error *error)
{
    if (f->locked_ms && f->locked_ms >= agent_now(s->client) + s->options->min_days * DSDN_DAY_MS)
        return DSDN_OK;
    struct session payer = *s;
    client_work_owner_of(s->client, s->owner, f->object, payer.owner_key);
    payer.owner = payer.owner_key;
    return check_min_days(&payer, false, error);
}

static int print_file(struct session *s, const uint8_t object[32], struct dsdn_error *error)
{
    struct printing p = {.status.struct_size = sizeof p.status};
    char hex[65];
    const struct dsdn_status_options what = {.struct_size = sizeof what, .file = hex, .owner = s->owner, .each = print_copy, .self = &p};
    dsdn_hex_encode(object, 32, hex);
    int rc = dsdn_get_status(s->client, &what, &p.status, error);
    print_summary(&p);
    if (p.status.wanted) note_status(s, &p.status, false);
    if (p.status.wanted) client_tier_report_file(session_report(s), s->owner, &p.status);
    if (p.status.wanted) answer_list("replicas");
    return rc ? rc : check_file_days(s, &p.status, error);
}

static void print_proofs(const struct dsdn_file_status *f)
{
    if (f->erasure_data) {
        say_line(spoken("%u of %u pieces passed a sample of one block each"), f->passed, f->challenged);
        print_margin(f, f->verified);
    } else
        say_line(spoken("%u of %u chunk replicas passed a sample of one block each: %u of %u copies of the file"), f->passed,
                 f->challenged, f->verified, f->wanted);
}

/* A replica that its node has reported as damaged is not live, and so was not challenged. */
static int check_all_sampled(const struct dsdn_file_status *f, struct dsdn_error *error)
{
    if (f->verified >= f->wanted) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log lacks some of its %s, so those were not sampled; see `dsdn status`",
                     f->erasure_data ? "pieces" : "copies");
}

/* ---- addresses ---- */

/* --owner is for single files. */
static bool is_address(const struct options *o, const char *name)
{
    return name && folder_is_address(name) && !o->owner;
}

/* A folder can have thousands of chunks, so only the replicas that are in trouble get a line. */
static void print_unless_live(void *self, const struct dsdn_copy *copy)
{
    if (copy->state == DSDN_COPY_LIVE)
        client_describe_copy(answer_item("replicas"), copy);
    else
        print_copy(self, copy);
}

static int check_stored(const struct stored *stored, bool verifies, struct dsdn_error *error)
{
    const struct folder_place *place = &stored->visit.place;
    struct session payer = stored->visit.session;
    struct printing p = {.status.struct_size = sizeof p.status};
    struct dsdn_status_options what = {.struct_size = sizeof what, .verify = verifies, .self = &p};
    struct durability durability;
    if (!verifies) what.each = place->is_folder ? print_unless_live : print_copy;
    int rc = client_chunks_status(payer.client, &stored->chunks, &what, &p.status, &durability, error);
    if (!p.status.wanted || (rc && rc != DSDN_E_PROOF && rc != DSDN_E_INCOMPLETE)) return rc;
    dsdn_object_key(place->id.owner, place->id.head, p.status.object);
    client_describe_file_status(answer_details(), &p.status, verifies);
    if (verifies) {
        print_proofs(&p.status);
        agent_info(payer.client, "%s", spoken("a sample can miss damage; `dsdn bucket verify --read-data` reads every copy"));
        if (!rc) rc = check_all_sampled(&p.status, error);
    } else {
        print_summary(&p);
        print_durability(durability);
        answer_list("replicas");
    }
    payer.owner = place->id.owner;
    return rc ? rc : check_min_days(&payer, false, error);
}

static int check_address(const struct options *o, const char *address, bool verifies, struct dsdn_error *error)
{
    struct stored s;
    int rc = stored_open(&s, o, address, error);
    if (!rc) rc = agent_begin_light(s.visit.session.client, AGENT_READS, error);
    if (!rc) rc = agent_end_light(s.visit.session.client, check_stored(&s, verifies, error), error);
    return stored_close(&s, rc, error);
}

static int explain_address(const struct options *o, const char *address, const char *node, struct dsdn_error *error)
{
    struct stored s;
    struct session *session = &s.visit.session;
    int rc = stored_open(&s, o, address, error);
    if (!rc) rc = agent_begin(session->client, AGENT_READS, error);
    if (!rc) rc = agent_end(session->client, report_chunks_placement(session_report(session), *s.chunks.keys, s.chunks.cnt, node, error));
    return stored_close(&s, rc, error);
}

/* ---- the commands ---- */

/* A file, or else a workload, whose ID is then in `id`: the first digits of one may be the name of a file. */
static int find_either(const struct session *s, const char *name, uint8_t id[32], bool *workload, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint32_t row;
    int rc = client_names_find(s->client, s->owner, name, id, &row, error);
    int unavailable = rc == DSDN_E_NOT_FOUND || rc == DSDN_E_INCOMPLETE ? agent_need_log(s->client, &why) : DSDN_OK;
    if (unavailable) return client_fail(error, &why);
    *workload = rc == DSDN_E_INCOMPLETE && !client_workloads_find(s->client, name, id, &why); /* it needs no manifests */
    if (*workload) return DSDN_OK;
    if (rc != DSDN_E_NOT_FOUND || folder_is_address(name)) return rc;
    bool number = strlen(name) == 64 && dsdn_hex_decode(name, 32, id);
    if (!number && !client_names_resolve(s->client, s->owner, name, id, &why)) return rc; /* a file that the log has not */
    rc = deploy_find_workload(s->client, s->options->space, name, id, error);
    *workload = !rc;
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return dsdn_fail(error, rc, "there is no workload and no file \"%.200s\"; `dsdn status` lists your deployments and workloads, `dsdn ls` your files",
                     name);
}

static int command_status(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *name = arguments->cnt ? arguments->items[0] : NULL;
    struct session s;
    uint8_t id[32];
    bool workload = false;
    if (is_address(options, name)) return check_address(options, name, false, error);
    int rc = (name ? session_begin_light : session_begin)(&s, options, AGENT_READS, error);
    if (rc) return session_close(&s, rc);
    if (!name) rc = print_deployments(&s, error);
    if (!rc && !name) rc = client_endings_learn(s.client, NULL, error);
    if (!rc) rc = name ? find_either(&s, name, id, &workload, error) : client_workloads_report_all(s.client, session_report(&s), error);
    if (rc == DSDN_E_NOT_FOUND && name && !s.options->owner) {
        rc = print_deployment_named(&s, name, error);
        if (rc != DSDN_E_NOT_FOUND) return session_close(&s, rc ? rc : check_min_days(&s, true, error));
        rc = client_work_find_file(s.client, NULL, name, id, error);
    }
    if (!rc && name) dsdn_text_member_string(answer_details(), "type", workload ? "workload" : "file");
    if (!rc && workload) session_note_workload(&s, id);
    if (!rc && name && !workload) return session_close(&s, print_file(&s, id, error));
    if (!rc && workload) rc = client_endings_learn(s.client, id, error);
    if (!rc && workload) rc = client_workloads_report(s.client, session_report(&s), id, error);
    return session_close(&s, rc ? rc : check_min_days(&s, !name, error));
}

static int verify(const struct session *s, const char *name, struct dsdn_error *error)
{
    const struct dsdn_status_options what = {.struct_size = sizeof what, .file = name, .owner = s->owner, .verify = true};
    struct dsdn_file_status f = {.struct_size = sizeof f};
    int rc = dsdn_get_status(s->client, &what, &f, error);
    bool checked = f.wanted && (!rc || rc == DSDN_E_PROOF || rc == DSDN_E_INCOMPLETE);
    if (checked) note_status(s, &f, true);
    if (checked) print_proofs(&f);
    if (!rc) rc = check_all_sampled(&f, error);
    return rc ? rc : check_file_days(s, &f, error);
}

static int command_verify(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    if (is_address(options, arguments->items[0])) return check_address(options, arguments->items[0], true, error);
    int rc = session_begin_light(&s, options, AGENT_READS, error);
    return session_close(&s, rc ? rc : verify(&s, arguments->items[0], error));
}

/* The log has a node as active for minutes after it has stopped working. */
static int print_health(struct session *s, const uint8_t id[32], struct dsdn_error *error)
{
    struct network_view view;
    uint32_t row = dsdn_node_find(session_state(s), id);
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(session_state(s), row);
    if (!n || n->role != DSDN_NODE_ROLE_STORAGE || n->status == DSDN_NODE_CLOSED) return DSDN_OK;
    int rc = client_survey(s->client, id, &view, error);
    if (!rc) report_member_health(session_report(s), view.members);
    network_view_close(&view);
    return rc;
}

static int why(struct session *s, const char *what, const char *node, struct dsdn_error *error)
{
    uint8_t id[32];
    uint32_t row = DSDN_NO_ROW;
    int rc = client_names_find(s->client, s->owner, what, id, &row, error);
    if (!rc) answer_subject("object", dsdn_object_at(session_state(s), row)->object);
    if (!rc) return report_placement(session_report(s), row, node, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    bool is_node = client_node_is_abbreviated(what) && !client_node_expand(session_state(s), NULL, what, id, NULL);
    rc = is_node ? DSDN_OK : client_workloads_receipt(s->client, what, id, error);
    if (rc == DSDN_E_NOT_FOUND && client_node_is_abbreviated(what))
        return dsdn_fail(error, rc, "\"%s\" is no node, and none of your files, workloads, receipts or contracts; for those of others, give all 64 digits of the ID", what);
    if (rc && (rc != DSDN_E_NOT_FOUND || strlen(what) != 64 || !dsdn_hex_decode(what, 32, id))) return rc;
    if ((rc = print_health(s, id, error))) return rc;
    if (report_slot(session_report(s), id)) {
        answer_subject(slot_run_is(session_state(s), id) ? "workload" : "contract", id);
        return DSDN_OK;
    }
    if (report_money(session_report(s), id)) {
        const struct dsdn_state *state = session_state(s);
        answer_subject(dsdn_receipt_find(state, id) != DSDN_NO_ROW ? "receipt" : dsdn_node_find(state, id) != DSDN_NO_ROW ? "node" : "lease", id);
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "no object, workload, receipt, contract, node or owner has this ID; for an expired receipt, use `dsdn-replay why --table receipt`");
}

static int command_why(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    const char *what = arguments->items[0], *node = arguments->cnt > 1 ? arguments->items[1] : NULL;
    if (is_address(options, what)) return explain_address(options, what, node, error);
    int rc = session_begin(&s, options, AGENT_READS, error);
    return session_close(&s, rc ? rc : why(&s, what, node, error));
}

/* ---- the command line ---- */

static const struct cli_scope address_scopes[] = {{.options = "--space", .only_with = "dsdn://"}, {.options = NULL}};

const struct cli_command status_command = {
    .name = "status",
    .most = 1,
    .usage = "status dsdn://BUCKET[/KEY]\n"
             "status OBJECT\n"
             "status [WORKLOAD|DEPLOYMENT]",
    .doc = "Shows the copies, zones, operators and nodes of files, counting only nodes that respond now, or the state of a workload.\n"
           "For an address it also says how many operators may vanish.  Without an argument it lists your deployments and workloads.",
    .options = {min_days_option, gateway_option, owner_option, space_option, NETWORK_OPTIONS},
    .run = command_status,
};

const struct cli_command verify_command = {
    .name = "verify",
    .least = 1,
    .most = 1,
    .usage = "verify dsdn://BUCKET[/KEY]\n"
             "verify OBJECT",
    .doc = "Takes a sample: each node proves one random block of 1 KiB of each chunk of the file or folder.\n"
           "`bucket verify --read-data` reads every byte of every copy.",
    .options = {min_days_option, owner_option, space_option, NETWORK_OPTIONS},
    .scopes = address_scopes,
    .run = command_verify,
};

const struct cli_command why_command = {
    .name = "why",
    .least = 1,
    .most = 2,
    .usage = "why dsdn://BUCKET[/KEY]|OBJECT [NODE]\n"
             "why WORKLOAD|RECEIPT|CONTRACT|NODE|OWNER",
    .doc = "Explains why each node stores, fetches or drops its copy of a file, and which node gets a missing copy.  With NODE, a prefix\n"
           "of its ID, it also prints the command that shows the underlying events with proofs.\n"
           "For a workload, receipt or contract it shows the work, the signatures and the payment; for a node, its earnings; for an owner, the rent.",
    .options = {owner_option, space_option, NETWORK_OPTIONS},
    .scopes = address_scopes,
    .run = command_why,
};
