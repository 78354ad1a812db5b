/* catalogue.h: everything the engine knows about one kind of log: its events, tables, reducers and deadlines.
 *
 * The engine takes any catalogue.  roles/dsdn.h is the network's; roles/neutral/ is a second one with six
 * events: the worked example of embedding. */
#ifndef DSDN_STATEMACHINE_CATALOGUE_H
#define DSDN_STATEMACHINE_CATALOGUE_H

#include "log/batch.h"
#include "log/event.h"
#include "log/events.h"
#include "log/genesis.h"
#include "statemachine/state.h"

/* What becomes of an event.  Numbers are public and never change. */
#define DSDN_OUTCOME_LIST(X)                                                                                 \
    X(0, OK, "applied")                                                                                      \
    X(1, DUPLICATE, "this nonce has already been used")                                                      \
    X(2, STALE, "the nonce is too old (below the author's nonce window)")                                    \
    X(3, EXPIRED, "valid_until has passed")                                                                  \
    X(4, CONFLICT, "the event conflicts with the current state")                                             \
    X(5, BAD_SIGNATURE, "a signature inside the payload does not verify")                                    \
    X(6, NOT_AUTHORISED, "the author is not allowed to submit this event")                                   \
    X(7, PRECONDITION, "a precondition failed; the code identifies it")                                      \
    X(8, LIMIT, "a protocol limit was reached, or the nonce is too far above its window")                    \
    X(9, DISABLED, "the event is disabled at this feature level")                                            \
    X(10, NO_EFFECT, "the event would change nothing")
enum dsdn_outcome_number {
#define X(number, name, doc) DSDN_OUTCOME_##name = (number),
    DSDN_OUTCOME_LIST(X)
#undef X
    DSDN_OUTCOME_CNT = 11
};

/* An outcome with its precondition code, packed: number | code << 8. */
typedef uint32_t dsdn_outcome;
#define DSDN_OUTCOME(number, code)   ((dsdn_outcome)(number) | (dsdn_outcome)(code) << 8)
#define DSDN_PRECONDITION(code)      DSDN_OUTCOME(DSDN_OUTCOME_PRECONDITION, (code))
#define DSDN_OUTCOME_NUMBER(outcome) ((uint8_t)(outcome))
#define DSDN_OUTCOME_CODE(outcome)   ((uint16_t)((outcome) >> 8))

/* Good signatures that reducers checked not long ago: a repetition costs a hash.  What is in it changes how
 * long an event takes, never its outcome. */
struct dsdn_good_signatures {
    uint8_t hash[256][32]; /* SHA-256(key || digest || signature), at the place that its first byte says */
};

/* A signature inside a payload that no SIGNED_BY line can declare: an approval, or a piece of evidence. */
struct dsdn_listed_signature {
    const uint8_t *key, *signature; /* in the payload */
    uint8_t digest[32];
    uint8_t verdict; /* enum dsdn_embedded_verdict; the engine sets it */
};
#define DSDN_EVIDENCE_SIGNATURES 2u

#define DSDN_LOOKED 288u

/* What a reducer sees besides the state and its event: protocol.md, section 6.  Nothing else may influence
 * it. */
struct dsdn_context {
    struct dsdn_state *state;
    uint64_t time_ms;            /* the batch's */
    struct dsdn_origin origin;   /* the batch's da_origin */
    uint64_t version;            /* protocol version of the batch: what is in state once its schedules ran */
    uint64_t ordinal;            /* global number of this event */
    bool has_primary;
    uint8_t bundle_kind;         /* enum dsdn_bundle_kind */
    const uint8_t *author;       /* 32 bytes; zero bytes for the authority */
    uint64_t nonce;
    const uint8_t *genesis;      /* genesis hash, 32 bytes */
    const struct dsdn_event_desc *event; /* this, version on the wire and payload: for embedded signatures */
    uint8_t event_version;
    const uint8_t *payload;
    uint32_t payload_len;
    const uint64_t *hash;        /* key hashes of the event's TOUCH lines, in order */
    const struct dsdn_op *op;    /* the event as prepared, NULL outside the engine, and */
    const struct dsdn_op *op_end;        /* the end of its batch, */
    const struct dsdn_reducer *reducers; /* the catalogue's: for what is known of embedded signatures */
    struct dsdn_key_cache *keys; /* keys known to be valid, for signatures checked here; NULL: none */
    struct dsdn_good_signatures *good; /* and signatures known to be good; NULL: none */
    /* What reducers carry from one event of a batch to the next, zero at its start: only what they could compute
     * again, so that no outcome depends on it. */
    uint64_t carried[10];
    /* Likewise: what they found out about the next events of a kind, to make the hashes of several side by side. */
    uint64_t looked[DSDN_LOOKED];
    uint64_t bundle_ordinal; /* ordinal of the first event of this bundle */
    const struct dsdn_listed_signature *listed; /* those of the batch, in its order */
    uint32_t listed_cnt;
};

/* An embedded signature as a SIGNED_BY line declares it. */
struct dsdn_embedded {
    const char *field;
    const uint8_t *key, *signature; /* in the payload */
};

enum dsdn_embedded_verdict { DSDN_EMBEDDED_UNCHECKED = 0, DSDN_EMBEDDED_GOOD, DSDN_EMBEDDED_BAD };

/* What a catalogue worked out about an event without the state, in a layout of its own: see `hint` below. */
struct dsdn_hint {
    uint64_t words[8];
};

/* One framed, checked and hashed event, ready to reduce. */
struct dsdn_op {
    const uint8_t *payload;
    uint32_t len;
    uint16_t event; /* index in the catalogue */
    uint8_t version;
    uint8_t touches;                    /* how many keys the event touches: */
    uint8_t table[DSDN_EVENT_KEYS_MAX]; /* table number of each, */
    uint8_t embedded;                   /* enum dsdn_embedded_verdict (dsdn_prepare_embedded) */
    bool left_out;                      /* for what-if questions: it is not reduced, and is NOT_AUTHORISED */
    uint64_t hash[DSDN_EVENT_KEYS_MAX]; /* the hash of each key */
    const uint8_t *author;              /* of its bundle, 32 bytes */
    const struct dsdn_hint *hint;       /* NULL: none (dsdn_prepare_hints) */
};

struct dsdn_insert {
    uint8_t table; /* number in the state */
    uint8_t rows;
};

#define DSDN_GAS_EVENT 5000 /* of an event without a GAS line */

/* The DUTY line of an event.  Duties are sent by keys that often have no balance, and can be exempt from gas. */
enum dsdn_gas_duty {
    DSDN_GAS_DUTY_NONE = 0,
    DSDN_GAS_DUTY_ANSWER,    /* succeeds only once for something that was requested or paid for */
    DSDN_GAS_DUTY_ROUTINE,   /* its author can repeat it at will */
    DSDN_GAS_DUTY_GOVERNANCE /* a routine duty that founders, and since 4.0.0 validators, can submit during a backlog of deadlines */
};

/* For an event that is declared at run time: in place of the two members of struct dsdn_reducer. */
struct dsdn_dynamic_reducer {
    bool (*prepare)(const struct dsdn_dynamic_reducer *self, struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve);
    bool (*embedded)(const struct dsdn_dynamic_reducer *self, const uint8_t *payload, uint32_t len, uint8_t version,
                     struct dsdn_embedded *out);
};

/* How the engine treats one event; made by statemachine/declare_reducers.h, in the order of the event
 * list. */
struct dsdn_reducer {
    /* Decode strictly (false: not canonical), hash the keys of the TOUCH lines into op->hash, and add to
     * reserve, by table number, the rows of the INSERTS lines. */
    bool (*prepare)(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve);
    /* Reduce an event that `prepare` found canonical: the bytes are not checked again. */
    dsdn_outcome (*apply)(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version);
    /* The SIGNED_BY line; NULL: none.  False: the payload is not canonical, or leaves the signature out. */
    bool (*embedded)(const uint8_t *payload, uint32_t len, uint8_t version, struct dsdn_embedded *out);
    uint32_t gas; /* the GAS line */
    uint8_t duty; /* enum dsdn_gas_duty */
    const struct dsdn_dynamic_reducer *dynamic;
};

static inline bool dsdn_reducer_prepare(const struct dsdn_reducer *r, struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve)
{
    return r->dynamic ? r->dynamic->prepare(r->dynamic, op, key, reserve) : r->prepare(op, key, reserve);
}

static inline bool dsdn_reducer_has_embedded(const struct dsdn_reducer *r)
{
    return r->dynamic ? r->dynamic->embedded != NULL : r->embedded != NULL;
}

static inline bool dsdn_reducer_embedded(const struct dsdn_reducer *r, const uint8_t *payload, uint32_t len, uint8_t version,
                                         struct dsdn_embedded *out)
{
    return r->dynamic ? r->dynamic->embedded(r->dynamic, payload, len, version, out) : r->embedded(payload, len, version, out);
}

/* A kind of deadline: what happens when a row of the deadline table is due. */
struct dsdn_deadline_kind {
    uint16_t kind;
    const char *name, *doc;
    void (*fire)(struct dsdn_context *c, const uint8_t subject[72]);
    struct dsdn_insert insert[2]; /* rows that firing may add; rows 0 = none */
};

/* Something that is true of the state after every batch, unless a rule has a bug.  `dsdn-replay --verify` checks it. */
struct dsdn_invariant {
    const char *name; /* "supply" */
    const char *doc;  /* what is true, as a clause */
    /* May read the whole state.  It may write a few words with figures to `detail`, which is "" at first, whatever it returns. */
    bool (*holds)(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail, size_t cap);
};

/* A deadline that will soon be due. */
struct dsdn_due {
    uint16_t kind;
    const uint8_t *subject; /* 72 bytes */
};
#define DSDN_AHEAD_MAX 16u

struct dsdn_code_name {
    uint16_t code;
    const char *name, *doc;
};

/* Converts rows for a protocol version.  It runs once, before the bundles of the first batch that has this version or a
 * later one.  A network that starts at the version runs no migration. */
struct dsdn_migration {
    uint64_t to;
    /* Adds to rows[], by table of the state, how many rows `run` may insert.  NULL: none. */
    void (*rows)(const struct dsdn_state *s, uint32_t *rows);
    void (*run)(struct dsdn_context *c);
};

/* How a catalogue charges for gas, from protocol 3.0.0 on (docs/rules/gas.md). */
struct dsdn_fees {
    /* Adds to rows[], by table of the state, how many rows fees may insert in a batch of this size. */
    void (*rows)(const struct dsdn_state *s, uint32_t bundles, uint32_t events, uint32_t *rows);
    /* Takes the fee of a pool bundle whose nonce is good, or sets *exempt.  A result other than OK is the outcome of all
     * its events; then nothing has changed, and the nonce is not used. */
    dsdn_outcome (*charge)(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops, bool *exempt);
    /* Called after the last event of every bundle. */
    void (*account)(struct dsdn_context *c, const struct dsdn_bundle *bundle, const struct dsdn_op *ops,
                    const dsdn_outcome *outcomes, bool exempt);
};

#define DSDN_EVENTS_MAX 512u /* events of a catalogue */

struct dsdn_prepared;

struct dsdn_catalogue {
    const char *name;                       /* "dsdn", "neutral" */
    const struct dsdn_event_table *events;
    const struct dsdn_reducer *reducers;    /* one per event */
    const struct dsdn_table_desc *tables;   /* the catalogue's own, numbered from DSDN_SYSTEM_TABLES */
    uint32_t table_cnt;
    /* Ids of those of its tables that roots, checkpoints and proofs of form 1 have (docs/formats/state.md), ended by 0: a
     * closed list, which no later table joins.  NULL: all of them. */
    const uint16_t *form_1;
    const struct dsdn_deadline_kind *deadlines; /* ends with a NULL name; NULL: none */
    const struct dsdn_code_name *codes;         /* of preconditions; likewise */
    uint64_t version;                       /* newest protocol version this program knows */
    const uint64_t *versions;               /* all that it knows, ended by 0; NULL: every one up to `version` */
    /* Feature level of the genesis that events of this type need: below it they are DISABLED.  NULL: 0. */
    uint8_t (*level)(uint16_t type);
    /* Rows of the catalogue's own tables at genesis; NULL: none.  `genesis_rows` adds to rows[], by table of
     * the state, how many `genesis` may insert; they are reserved before.  An error of `genesis` refuses the
     * genesis. */
    int (*genesis)(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                   struct dsdn_error *error);
    void (*genesis_rows)(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows);
    /* Direct bundles (docs/rules/README.md).  Authors who are `registered` pay nothing for them (NULL: all are); others
     * a fee, which must be `spendable` at the batch's time (NULL: nobody has any) and is taken by `charge`: at most what
     * is spendable. */
    bool (*registered)(const struct dsdn_state *s, const uint8_t author[32]);
    uint64_t (*spendable)(const struct dsdn_state *s, const uint8_t author[32], uint64_t time_ms);
    void (*charge)(struct dsdn_state *s, const uint8_t author[32], uint64_t units);
    /* From protocol version 2 on.  `admits`: OK when bundles of this author are looked at, otherwise what becomes of each of
     * their events; no nonce is used up then (NULL: everybody's are).  `answers`: he answers for what he says, so that some
     * of his direct bundles are free (NULL: everybody does). */
    dsdn_outcome (*admits)(const struct dsdn_state *s, const uint8_t author[32]);
    bool (*answers)(const struct dsdn_state *s, const uint8_t author[32]);
    /* Begin to fetch the rows that the next events of a batch, or the next deadlines, will read: a lookup
     * waits for memory, and those of different events need not wait for each other.  At most DSDN_AHEAD_MAX
     * at a time; NULL: nobody does. */
    void (*events_ahead)(const struct dsdn_state *s, const struct dsdn_op *ops, uint32_t cnt);
    void (*deadlines_ahead)(const struct dsdn_state *s, const struct dsdn_due *due, uint32_t cnt);
    const struct dsdn_migration *migrations; /* in the order in which they run, ended by version 0; NULL: none */
    const struct dsdn_fees *fees;            /* NULL: bundles are free */
    /* No batch has a publisher.  Each needs a certificate of the quorum set that the state before it names. */
    bool certified;
    /* What can be checked of a canonical event without the state.  It runs on any thread, wherever signatures are verified.
     * A failure makes the batch invalid, and is never an outcome.  NULL: nothing. */
    int (*check)(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                 struct dsdn_error *error);
    /* Does work of the reducers that needs no state, such as hashing, for consecutive batches at once and on any thread.  It may
     * fill p->hints[i] and point p->ops[i].hint at it.  The events are canonical, but their signatures may be unchecked.
     * A reducer must come to the same outcome and the same rows with and without a hint.  NULL: no hints. */
    void (*hint)(struct dsdn_prepared *const *batches, uint32_t cnt);
    /* It comes from a module, and the sequencer may run another build of that.  An event that it cannot decode therefore stops
     * the replay with UPGRADE_REQUIRED, instead of making the batch invalid, unless the log has this very module. */
    bool loaded;
    const struct dsdn_invariant *invariants; /* in the order in which they are checked, ended by a NULL name; NULL: none */
    /* Writes the signatures that the reducer of a canonical event may pass to dsdn_signature_valid, in the order of the payload, and
     * returns how many.  Workers verify them ahead.  It runs on any thread, and affects only speed.  NULL: none. */
    uint32_t (*evidence)(const uint8_t genesis[32], const struct dsdn_op *op, struct dsdn_listed_signature out[DSDN_EVIDENCE_SIGNATURES]);
    const struct dsdn_bookkeeping *bookkeeping; /* what holds value, for statements (movements.h); NULL: nothing does */
    const struct dsdn_rules *rules;             /* which code a ledger's catalogue is (rules.h); NULL for other catalogues */
    /* Of a ledger: DSDN_RULES(n) of its first strict rules, which undo what unbalances the books and keep failed deadlines
     * (undo.h).  0: none are. */
    uint64_t strict_since;
    /* Set if it was made at run time.  `admits` and the functions of its deadlines, migrations and invariants are NULL then. */
    const struct dsdn_dynamic_rules *dynamic;
};

static inline bool dsdn_is_strict(const struct dsdn_catalogue *catalogue, uint64_t version)
{
    return catalogue->strict_since && version >= catalogue->strict_since;
}

/* These call `admits`, which is OK if there is none, and one of `invariants`, for any kind of catalogue. */
dsdn_outcome dsdn_catalogue_admits(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s, const uint8_t author[32]);
bool dsdn_invariant_holds(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant, const struct dsdn_state *s,
                          const struct dsdn_ev_genesis_declared *genesis, char *detail, size_t cap);

/* dsdn_catalogue_version: UPGRADE_REQUIRED when this program does not know a protocol version.  Versions are known by
 * list: a number between two known ones is as strange as a higher one. */
int dsdn_catalogue_version(const struct dsdn_catalogue *catalogue, uint64_t version, struct dsdn_error *error);

/* dsdn_catalogue_tables lists the descriptors of all tables of a state: the system's, then the catalogue's; returns how
 * many. */
uint32_t dsdn_catalogue_tables(const struct dsdn_catalogue *catalogue,
                               const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX]);

/* dsdn_author_fits says whether an event of this author class may stand in a bundle of this kind. */
static inline bool dsdn_author_fits(uint8_t author, uint8_t bundle_kind)
{
    uint8_t class = bundle_kind == DSDN_BUNDLE_AUTHORITY ? DSDN_AUTHOR_AUTHORITY : DSDN_AUTHOR_SIGNED;
    return author == class || author == DSDN_AUTHOR_EITHER;
}

const char *dsdn_outcome_name(uint8_t number);
const char *dsdn_outcome_doc(uint8_t number);
/* dsdn_outcome_find returns the number of a name, or -1. */
int dsdn_outcome_find(const char *name);
/* dsdn_code_name returns the name of a precondition code, or "?". */
const char *dsdn_code_name(const struct dsdn_catalogue *catalogue, uint16_t code);

/* ---- what reducers may call, besides typed table access ---- */

/* dsdn_print shows a line while a story of a ledger is played, and does nothing anywhere else. */
void dsdn_print(const struct dsdn_context *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* dsdn_v2: is the batch of protocol version 2.0.0 or later?  Rules that differ ask it (docs/protocol.md, "Versions"). */
static inline bool dsdn_v2(const struct dsdn_context *c)
{
    return c->version >= DSDN_PROTOCOL(2, 0, 0);
}

/* dsdn_v3: the same for version 3.0.0. */
static inline bool dsdn_v3(const struct dsdn_context *c)
{
    return c->version >= DSDN_PROTOCOL(3, 0, 0);
}

/* dsdn_v4: the same for version 4.0.0. */
static inline bool dsdn_v4(const struct dsdn_context *c)
{
    return c->version >= DSDN_PROTOCOL(4, 0, 0);
}

/* dsdn_v5: the same for version 5.0.0. */
static inline bool dsdn_v5(const struct dsdn_context *c)
{
    return c->version >= DSDN_PROTOCOL(5, 0, 0);
}

/* dsdn_parameter returns the value of a governable parameter, or its default (log/parameters.def): in force for this
 * batch. DSDN_SETTING(s, attest_every) spells it short. */
static inline int64_t dsdn_parameter(const struct dsdn_state *s, uint32_t index)
{
    return s->parameters[index];
}
#define DSDN_SETTING(s, name) dsdn_parameter((s), DSDN_PARAMETER_##name)

/* dsdn_parameter_named returns the value of a parameter that is no row of parameters.def ("op:..."), 0 without one. */
int64_t dsdn_parameter_named(const struct dsdn_state *s, const char *name);

/* The lowest origin_lag_max that ever was followed by a higher one, where members of committees are judged: a
 * row of table parameter that nobody can change. */
#define DSDN_LEAST_LAG "origin_lag_max.least"

/* dsdn_operator_allowed: parameter `op:` and this operator in base64url (log/genesis.h) is 1. */
bool dsdn_operator_allowed(const struct dsdn_state *s, const uint8_t operator[32]);

enum dsdn_clock { DSDN_CLOCK_OBJECTION = 0, DSDN_CLOCK_HEIGHT = 1, DSDN_CLOCK_TIME = 2 };

/* dsdn_deadline_set adds a deadline (room: INSERTS(deadline, 1)); the same one twice is one.
 * dsdn_deadline_clear removes it; false when there is none.  subject is zero-padded to 72 bytes. */
void dsdn_deadline_set(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                       const void *subject, uint32_t subject_len);
bool dsdn_deadline_clear(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                         const void *subject, uint32_t subject_len);

/* The same in two steps: _make writes the key of a deadline and begins to fetch its place, so that what else a
 * reducer does in between hides the way to memory; _put and _drop are _set and _clear. */
struct dsdn_deadline {
    uint8_t key[83]; /* of table deadline */
    uint64_t hash;
};
void dsdn_deadline_make(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                        const void *subject, uint32_t subject_len, struct dsdn_deadline *out);
void dsdn_deadline_put(struct dsdn_context *c, const struct dsdn_deadline *deadline);
bool dsdn_deadline_drop(struct dsdn_context *c, const struct dsdn_deadline *deadline);

/* dsdn_embedded_valid checks a second party's signature inside the payload (protocol.md, section 1): over
 * H("dsdn/in/" event name "/" field "/1", genesis || author || nonce || payload with all signature fields
 * zero). `field` names the signature field.  Of the signature of a SIGNED_BY line the verdict is known already,
 * when the batch was prepared with dsdn_prepare_embedded. */
bool dsdn_embedded_valid(const struct dsdn_context *c, const char *field, const uint8_t key[32],
                         const uint8_t signature[64]);

/* dsdn_signature_valid checks any other signature that an event brings (log/sign.h), such as a piece of
 * evidence. Whoever has a good one can post it again and again: then it is looked up. */
bool dsdn_signature_valid(const struct dsdn_context *c, const uint8_t key[32], const uint8_t digest[32],
                          const uint8_t signature[64]);

/* dsdn_embedded_message is the digest itself, for signers and tests. */
int dsdn_embedded_message(const struct dsdn_event_desc *desc, uint8_t version, const char *field,
                          const uint8_t genesis[32], const uint8_t author[32], uint64_t nonce,
                          const uint8_t *payload, uint32_t len, uint8_t digest[32], struct dsdn_error *error);
/* dsdn_embedded_text writes what is hashed there, for whoever hashes many; returns its length, 0: it has none, or more than
 * cap bytes. */
size_t dsdn_embedded_text(const struct dsdn_event_desc *desc, uint8_t version, const char *field,
                          const uint8_t genesis[32], const uint8_t author[32], uint64_t nonce, const uint8_t *payload,
                          uint32_t len, uint8_t *out, size_t cap);

/* dsdn_approvals_valid is dsdn_embedded_valid for each of the first `cnt` entries of the event's field `approvals`. */
bool dsdn_approvals_valid(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t cnt);

/* dsdn_founders_agree: the author and the approvals (LIST(approval, ...), sorted, each verified) are at least
 * founder_m distinct founders.  OK, NOT_AUTHORISED or BAD_SIGNATURE. */
dsdn_outcome dsdn_founders_agree(const struct dsdn_context *c, const struct dsdn_list *approvals);

#endif
