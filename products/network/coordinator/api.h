/* api.h: the coordinator's HTTP for people and programs that want to know, or say, something about a network
 * (docs/reference/http.md).  One table (routes.c) has every route, what serves it and what /openapi.json says of it.
 *
 *     answer    {"summary":{..},"details":{..},"audit":{"next":..,"settled":..,"events":[{..}]}}
 *     error     {"code":"NOT_FOUND","message_id":"..","message_en":"..","detail":".."}
 *
 * What is read comes from the projected state; `audit` names the batch it stands behind and the events that
 * made it so.  What is written is a signed bundle: 202 with the id of its event, and GET /event/{id} says
 * later what became of it. */
#ifndef DSDN_NETWORK_COORDINATOR_API_H
#define DSDN_NETWORK_COORDINATOR_API_H

#include "products/network/coordinator/mock.h"
#include "products/network/coordinator/trail.h"

#include <jansson.h>

#define API_AUDIT_MAX 256u /* events that one answer names */
#define API_BODY_MAX  65536u

enum { API_PENDING_MAX = 256 }; /* batches that /fallback/pending lists */

struct api_batch {
    uint8_t hash[32];
    size_t len;
};

struct api {
    struct coordinator *c;
    struct trail *trail;
    struct mock *mock; /* NULL: a real network */
    json_t *scheduler; /* scheduler.c: the files that were read, by name */
    struct trail_event behind[API_AUDIT_MAX];
    uint32_t behind_cnt;
    struct api_batch pending[API_PENDING_MAX]; /* api_da.c: a cache, by sequence */
};

/* api_open sets c->api. */
int api_open(struct coordinator *c, struct dsdn_error *error);
void api_close(struct coordinator *c);

static inline struct api *api_of(void *self)
{
    const struct coordinator *c = self;
    return c->api;
}

/* ---- answers ---- */

#define API_ERROR_LIST(X)                                                                                    \
    X(MALFORMED, 400, "permintaan tidak dapat dibaca", "the request is malformed")                         \
    X(BAD_ID, 400, "pengenal harus 64 digit heksadesimal atau label yang terdaftar",                         \
      "an ID must be 64 hex digits or a registered label")                                                        \
    X(OUT_OF_RANGE, 400, "nilai di luar batas", "a value is out of range")                                   \
    X(SIGNATURE_NEEDED, 403, "di jaringan ini pemanggil menandatangani sendiri: kirim `bundle`",             \
      "on this network the caller must sign the transaction: send `bundle`")                                                     \
    X(REFUSED, 403, "yang ditandatangani ditolak", "the signed transaction was rejected")                             \
    X(NOT_MOCK, 403, "hanya di jaringan tiruan", "available only on a mock network")                                   \
    X(NOT_LOCAL, 403, "hanya dari mesin koordinator sendiri", "allowed only from the coordinator's own host")         \
    X(NODE_UNKNOWN, 404, "node tidak terdaftar", "no such node is registered")                               \
    X(OBJECT_UNKNOWN, 404, "objek tidak terdaftar", "no such object is registered")                          \
    X(REPLICA_UNKNOWN, 404, "node itu tidak menyimpan replika objek ini",                                    \
      "the node has no replica of the object")                                                               \
    X(LEASE_UNKNOWN, 404, "belum ada yang membayar sewa untuk pemilik ini", "no rent has been paid for this owner")          \
    X(RECEIPT_UNKNOWN, 404, "kuitansi tidak ada, atau sudah tidak ada", "the receipt does not exist, or no longer exists")         \
    X(OUTAGE_UNKNOWN, 404, "belum ada gangguan yang selesai dan terbukti", "there is no proof of an outage yet")       \
    X(EVENT_UNKNOWN, 404, "peristiwa tidak dikenal di sini", "this coordinator has not accepted such an event")                 \
    X(AMBIGUOUS, 409, "lebih dari satu yang bernama demikian", "the name is ambiguous")                \
    X(CONFLICT, 409, "bertentangan dengan yang sudah terdaftar", "the request conflicts with an existing registration")        \
    X(NO_FALLBACK, 409, "lapisan cadangan tidak dapat dipakai sekarang", "fallback cannot be entered now")    \
    X(NO_ELIGIBLE_NODE, 409, "tidak ada node yang memenuhi syarat", "no node is eligible")                   \
    X(NO_SEAT, 409, "koordinator ini tidak boleh menandatangani", "this coordinator may not sign")           \
    X(CATCHING_UP, 503, "log masih dibaca; coba lagi", "the log is being read; try again")                   \
    X(UNAVAILABLE, 503, "tidak dapat disimpan sekarang; coba lagi", "the request cannot be stored now; try again")

enum api_error {
#define X(name, status, id, en) API_##name,
    API_ERROR_LIST(X)
#undef X
};

/* api_refuse answers an error.  detail may be NULL. */
void api_refuse(struct dsdn_request *r, enum api_error error, const char *detail);

/* An answer: api_begin, members of the summary, api_details, members of the details, api_end. */
void api_begin(struct api *a, struct dsdn_text *t);
void api_details(struct dsdn_text *t);
void api_end(struct api *a, struct dsdn_request *r, unsigned status, struct dsdn_text *t);
/* api_envelope writes the three members behind others, into an open object. */
void api_envelope(struct api *a, struct dsdn_text *t, bool good);

/* An event that the answer rests on: by its ordinal, or those of a row. */
void api_behind(struct api *a, uint64_t ordinal, uint16_t type);
void api_behind_row(struct api *a, const uint8_t key[32]);

void api_put(struct dsdn_text *t, const char *key, uint64_t value);
void api_put_text(struct dsdn_text *t, const char *key, const char *text); /* NULL: null */
void api_put_bool(struct dsdn_text *t, const char *key, bool value);
void api_put_hex(struct dsdn_text *t, const char *key, const uint8_t bytes[32]);
/* Where a write stands, as members; also what /events tells of it. */
void api_put_write(struct dsdn_text *t, const struct trail_write *w);

/* ---- names ---- */

const struct dsdn_state *api_state(const struct api *a);
/* Both find a row by hex digits or a label, or refuse. */
bool api_node(struct api *a, struct dsdn_request *r, const char *name, uint32_t *row);
bool api_object(struct api *a, struct dsdn_request *r, const char *name, uint32_t *row);

/* ---- handlers; self is the coordinator ---- */

void api_nodes(void *self, struct dsdn_request *r);
void api_node_one(void *self, struct dsdn_request *r);
void api_node_stats(void *self, struct dsdn_request *r);
void api_object_one(void *self, struct dsdn_request *r);
void api_placement(void *self, struct dsdn_request *r);
void api_rewards(void *self, struct dsdn_request *r);
void api_receipt(void *self, struct dsdn_request *r);
void api_lease(void *self, struct dsdn_request *r);
void api_chain(void *self, struct dsdn_request *r);
void api_event(void *self, struct dsdn_request *r);
void api_system(void *self, struct dsdn_request *r);

void api_register(void *self, struct dsdn_request *r);
void api_object_register(void *self, struct dsdn_request *r);
void api_missing(void *self, struct dsdn_request *r);
void api_healed(void *self, struct dsdn_request *r);
void api_node_stats_post(void *self, struct dsdn_request *r);
void api_schedule(void *self, struct dsdn_request *r);
void api_scheduler(void *self, struct dsdn_request *r);

void api_da_post(void *self, struct dsdn_request *r);
void api_da_metrics(void *self, struct dsdn_request *r);
void api_da_routing(void *self, struct dsdn_request *r);
void api_fallback_status(void *self, struct dsdn_request *r);
void api_fallback_pending(void *self, struct dsdn_request *r);
void api_fallback_reconcile(void *self, struct dsdn_request *r);
void api_fallback_enter(void *self, struct dsdn_request *r);
void api_fallback_leave(void *self, struct dsdn_request *r);
void api_fallback_consistency(void *self, struct dsdn_request *r);
void api_fallback_proof(void *self, struct dsdn_request *r);

#endif
