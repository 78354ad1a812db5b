#include "products/compute/client/work/privacy.h"

#include "products/compute/guest/format.h"
#include "log/external_key.h"
#include "roles/work/failure.h"
#include "products/compute/wasi/image.h"
#include "products/compute/wasi/in_image.h"
#include "products/compute/images/sealing.h"

#include <sodium.h>
#include <stdlib.h>

enum { SHOWN_BYTES = 8, NODE_LIST_CAP = DRAW_NODES_MAX * (2 * SHOWN_BYTES + 2) };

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

/* ---- the files ---- */

static void replace_bytes(struct job_part *part, uint8_t *bytes, size_t len)
{
    free(part->owned);
    part->owned = bytes;
    part->bytes = (struct dsdn_view){bytes, len};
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
    int rc = dsdn_key_require_seed(&a->key, "derive the key of a private run", error);
    if (!rc) rc = client_privacy_choose_readers(a, j, terms, error);
    if (!rc) rc = derive_secret(a, p->workload, p->secret, error);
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
