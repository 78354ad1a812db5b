#include "client/work/privacy.h"

#include "guest/format.h"
#include "log/external_key.h"
#include "roles/book/queries.h"
#include "roles/work/failure.h"
#include "sinks/exec/wasi/image.h"
#include "sinks/exec/wasi/in_image.h"
#include "sinks/images/sealing.h"
#include "views/market/market.h"

#include <sodium.h>
#include <stdlib.h>

enum { SHOWN_BYTES = 8, NODE_LIST_CAP = DRAW_NODES_MAX * (2 * SHOWN_BYTES + 2), AGREEING = 2, QUESTION_CAP = 512 };

/* It follows from the user's key, so any home with that key can read the result, even after the input is
 * deleted. */
static int derive_secret(const struct dsdn *a, const uint8_t workload[32], uint8_t secret[32],
                         struct dsdn_error *error)
{
    uint8_t message[64] = "DSDN-private-run-v1";
    int rc = dsdn_key_require_seed(&a->key, "derive the key of a private run", error);
    if (rc) return rc;
    memcpy(message + 32, workload, 32);
    crypto_generichash(secret, 32, message, sizeof message, a->key.secret, 32);
    return DSDN_OK;
}

static void list_node(char list[NODE_LIST_CAP], const uint8_t node[32])
{
    char *end = list + strlen(list);
    dsdn_hex_encode(node, SHOWN_BYTES, end == list ? end : stpcpy(end, ", "));
}

/* ---- the readers ---- */

static bool accepts_any(const struct work_terms *terms)
{
    const struct privacy *p = terms->privacy;
    return !terms->contract && (!p->on_cnt || (p->on_cnt == 1 && strcmp(p->on[0], CONSENT_ANY) == 0));
}

static int choose_by_contract(struct dsdn *a, const struct job *j, const struct work_terms *terms,
                              struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    if (p->on_cnt) return dsdn_fail(error, DSDN_E_USAGE, "a contract has its own node; leave out --on");
    int rc = client_job_await_workers(j, a, terms, error);
    if (!rc)
        memcpy(p->readers.ids[p->readers.cnt++],
               dsdn_contract_running(follower_state(&a->follower), terms->contract_key)->node, 32);
    return rc;
}

static int choose_by_name(const struct dsdn *a, const struct job *j, struct privacy *p,
                          struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (j->options.nodes > 1)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--on NODE runs on one node; leave out --nodes, or use --on any");
    for (size_t i = 0; i < p->on_cnt; i++) {
        uint32_t row;
        if (strcmp(p->on[i], CONSENT_ANY) == 0)
            return dsdn_fail(error, DSDN_E_USAGE, "--on any cannot be combined with another --on");
        int rc = market_find(s, dsdn_TABLE_node, "node", p->on[i], &row, error);
        if (rc) return rc;
        if (!p->readers.cnt) (void)client_privacy_choose_seller(a, j, dsdn_node_at(s, row)->id, p, &why);
    }
    return p->readers.cnt ? DSDN_OK : client_fail(error, &why);
}

static int probe_workers(void *agent, struct probe *probes, uint32_t cnt, struct dsdn_error *error)
{
    return client_probe_nodes(agent, probes, cnt, 0, error);
}

static int choose_by_draw(struct dsdn *a, const struct job *j, const struct work_terms *terms,
                          struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    struct dsdn_row_workload w = j->asks;
    memcpy(w.submitter, a->key.public_key, 32);
    memcpy(w.workload, p->workload, 32);
    int rc = client_job_await_workers(j, a, terms, error);
    if (!rc)
        rc = client_draw_nodes(follower_state(&a->follower), &w, agent_now(a),
                               &(struct draw_prober){probe_workers, a}, &p->readers, error);
    if (rc || p->readers.available_cnt >= AGREEING) return rc;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "too few of the nodes that were drawn take work now; run the command again for a new draw.  Nothing was paid");
}

/* Only a draw or a contract names the nodes in advance, and a contract cannot run a model. */
static int choose_readers(struct dsdn *a, struct job *j, const struct work_terms *terms,
                          struct dsdn_error *error)
{
    bool any = accepts_any(terms);
    if (terms->contract) return choose_by_contract(a, j, terms, error);
    if (terms->model && (!any || j->options.nodes == 1))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a private run of a published model needs --on any and two nodes, because a contract pays no royalty");
    if (terms->model && j->asks.replicas < AGREEING) j->asks.replicas = AGREEING;
    if (any && j->asks.replicas >= AGREEING) return choose_by_draw(a, j, terms, error);
    j->asks.replicas = 1;
    int rc = client_market_admitted(a, error);
    if (rc) return rc;
    return any ? client_privacy_choose_seller(a, j, NULL, terms->privacy, error)
               : choose_by_name(a, j, terms->privacy, error);
}

/* USAGE or INTERRUPTED without it. */
static int get_consent(const struct dsdn *a, const struct work_terms *terms, struct dsdn_error *error)
{
    const struct privacy *p = terms->privacy;
    const uint8_t *node = accepts_any(terms) ? NULL : p->readers.ids[0];
    char hex[65], question[QUESTION_CAP];
    if (p->accepted || client_consent_is_recorded(a, NULL) || client_consent_is_recorded(a, node)) return DSDN_OK;
    if (!p->ask && (p->on_cnt || terms->contract)) return DSDN_OK;
    if (!p->ask)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the operator of a node can read what it runs, and there is no terminal to ask for your consent; choose with --on NODE or --on any, or use --local");
    if (node) {
        dsdn_hex_encode(node, 32, hex);
        (void)snprintf(question, sizeof question, TR(a, "The operator of node %s could read your program and data.  Accept that operator, also for later private runs and services?"), hex);
    } else {
        (void)snprintf(question, sizeof question, "%s", TR(a, "The operators of up to four nodes that you do not choose could read your program and data.  Accept that, also for later private runs?"));
    }
    return p->ask(question) ? client_consent_record(a, node, error) : dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was sent");
}

/* ---- the files ---- */

static void replace_bytes(struct job_part *part, uint8_t *bytes, size_t len)
{
    free(part->owned);
    part->owned = bytes;
    part->bytes = (struct dsdn_view){bytes, len};
}

void client_privacy_seed(struct job *j)
{
    if (!j->options.seed && (j->image || j->unlinked.bytes.len))
        randombytes_buf(j->parts[JOB_INPUT].owned + offsetof(struct dsdn_wasi_envelope_header, seed), 32);
}

static int make_room_for_header(struct job_part *input, struct dsdn_error *error)
{
    uint8_t *bytes = calloc(1, DSDN_PRIVATE_HEADER + input->bytes.len);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the input");
    memcpy(bytes + DSDN_PRIVATE_HEADER, input->bytes.bytes, input->bytes.len);
    replace_bytes(input, bytes, DSDN_PRIVATE_HEADER + input->bytes.len);
    return DSDN_OK;
}

/* Its file is encrypted anyway.  This keeps its hash in the log from confirming a guess. */
static int seal_store(const struct privacy *p, struct job_part *store, struct dsdn_error *error)
{
    uint8_t *sealed;
    if (store->bytes.len > DSDN_GUEST_STORE_MAX - DSDN_PRIVATE_OVERHEAD)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the store exceeds 64 MiB when it is encrypted");
    int rc = dsdn_private_seal(p->secret, DSDN_PRIVATE_STORE_BEFORE, &store->bytes, &sealed, error);
    if (!rc) replace_bytes(store, sealed, store->bytes.len);
    return rc;
}

static int prepare_files(const struct privacy *p, struct job *j, struct dsdn_error *error)
{
    static const char *const kinds[JOB_PARTS] = {"private", "private-input", "private-store"};
    char id[2 * SHOWN_BYTES + 1];
    dsdn_hex_encode(p->workload, SHOWN_BYTES, id);
    for (int i = 0; i < JOB_PARTS; i++) {
        j->parts[i].path = NULL;
        (void)snprintf(j->parts[i].name, sizeof j->parts[i].name, "%.13s-%s", kinds[i], id);
    }
    j->readers = (const uint8_t *)p->readers.ids;
    j->reader_cnt = p->readers.cnt;
    client_privacy_seed(j);
    int rc = make_room_for_header(&j->parts[JOB_INPUT], error);
    if (!rc) rc = seal_store(p, &j->parts[JOB_STORE], error);
    j->workload.input = j->parts[JOB_INPUT].bytes;
    j->workload.store = j->parts[JOB_STORE].bytes;
    if (rc || !j->parts[JOB_PROGRAM].bytes.len) return rc; /* a model's manifest is public */
    randombytes_buf(j->image->manifest.secret, sizeof j->image->manifest.secret);
    return client_job_write_manifest(j, error);
}

int client_privacy_plan(struct dsdn *a, struct job *j, struct work_terms *terms, struct dsdn_error *error)
{
    struct privacy *p = terms->privacy;
    char list[NODE_LIST_CAP] = "";
    if (!j->image)
        return dsdn_fail(error, DSDN_E_USAGE, "a published model can run privately only if it is an image");
    randombytes_buf(p->name, sizeof p->name);
    dsdn_work_key(a->key.public_key, p->name, p->workload);
    int rc = derive_secret(a, p->workload, p->secret, error);
    if (!rc) rc = choose_readers(a, j, terms, error);
    if (!rc) rc = get_consent(a, terms, error);
    if (rc) return rc;
    if (p->needs_contract) terms->contract = ""; /* client_privacy_contract sets its key */
    for (uint32_t i = 0; i < p->readers.cnt; i++) list_node(list, p->readers.ids[i]);
    agent_warn(a, TR(a, "this run is private: only you and the operators of these nodes can read it: %s"),
               list);
    return prepare_files(p, j, error);
}

void client_privacy_bind(const struct privacy *p, struct job *j)
{
    dsdn_private_header_write(p->secret, p->workload, j->workload.module, j->parts[JOB_INPUT].owned);
    dsdn_workload_hash(j->workload.input, j->ids.input_hash);
    dsdn_workload_hash(j->workload.store, j->ids.state_root);
}

/* ---- the result ---- */

static int take_bare_store(void *store, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    (void)error;
    *(struct dsdn_view *)store = file->content;
    return strcmp(file->path, DSDN_WASI_BARE_STORE) == 0 ? DSDN_OK : DSDN_E_FORMAT;
}

/* That of a bare module is the only file in /data. */
static struct dsdn_view unwrap_store(struct dsdn_view image)
{
    struct dsdn_view store = image;
    return dsdn_wasi_image_read(image, take_bare_store, &store, NULL) ? image : store;
}

static int keep_opened(struct work_result *r, const struct dsdn_private_result *opened,
                       struct dsdn_error *error)
{
    const struct dsdn_view store = unwrap_store(opened->store);
    client_result_clear(r);
    r->answer = opened->answer;
    r->answer.store_len = store.len;
    memcpy(r->store_before, opened->store_before, 32);
    return client_result_keep(r, store, error);
}

int client_privacy_open(const struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                        struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload), done = dsdn_execution_find(s, workload);
    if (row == DSDN_NO_ROW || done == DSDN_NO_ROW ||
        !dsdn_equal32(dsdn_workload_at(s, row)->submitter, a->key.public_key))
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "the run is private: only the key that submitted it can read its result");

    const uint8_t *nodes[DSDN_WORK_SEATS];
    char list[NODE_LIST_CAP] = "";
    uint32_t cnt = dsdn_work_finders(dsdn_workload_at(s, row), dsdn_execution_at(s, done), nodes);
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (dsdn_work_differing(s, w))
        for (cnt = 0; cnt < DSDN_WORK_SEATS && !dsdn_zero32(dsdn_work_seat_node(w, cnt)); cnt++)
            nodes[cnt] = dsdn_work_seat_node(w, cnt);
    for (uint32_t i = 0; i < cnt; i++) list_node(list, nodes[i]);
    agent_warn(a, TR(a, "it ran privately on %s: %s"), TR_COUNTED(a, cnt, "node", "nodes"), list);
    return client_privacy_decrypt(a, workload, r, error);
}

int client_privacy_decrypt(const struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                           struct dsdn_error *error)
{
    uint8_t secret[32];
    struct dsdn_private_result opened = {.answer = r->answer,
                                         .store = {r->store, r->store ? r->answer.store_len : 0}};
    int rc = derive_secret(a, workload, secret, error);
    if (!rc) rc = dsdn_private_open_result(secret, &opened, error);
    if (!rc) rc = keep_opened(r, &opened, error);
    sodium_memzero(secret, sizeof secret);
    dsdn_private_result_free(&opened);
    return rc;
}
