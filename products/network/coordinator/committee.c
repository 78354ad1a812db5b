#include "products/network/coordinator/committee_private.h"

#include "log/external_key.h"
#include "views/tokens.h"
#include "log/typed.h"
#include "net/service.h"
#include "sinks/publish/registration.h"
#include "sinks/validator/outbox.h"

#include <stdlib.h>

enum {
    SLOT_MS = 5000, /* of a turn (members.h) ... */
    SLOT_DEVNET_MS = 1000,
    RECORD_BYTES = 64 << 20
};

/* ---- opening ---- */

int committee_lock(const char *passphrase_file, const struct dsdn_sign_key *key, struct committee_lock *lock,
                   struct dsdn_error *error)
{
    *lock = (struct committee_lock){.with.key = key};
    int rc = dsdn_key_require_seed(key, "decrypt the shares of a committee member", error);
    if (rc || !passphrase_file) return rc;
    rc = dsdn_typed_read(&dsdn_io_system, passphrase_file, 4096, &lock->text, &lock->len, error);
    if (rc) return rc;
    const char *text = (const char *)lock->text;
    size_t len = lock->len;
    dsdn_typed_value(&text, &len);
    lock->with.passphrase = (struct dsdn_view){(const uint8_t *)text, len};
    return len ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "there is no passphrase in %s", passphrase_file);
}

void committee_unlock(struct committee_lock *lock)
{
    if (lock->text) dsdn_frost_wipe(lock->text, lock->len);
    free(lock->text);
    lock->text = NULL;
}

static int load_share(struct committee *m, const struct coordinator_options *o, struct dsdn_error *error)
{
    if (!o->committee)
        return dsdn_fail(error, DSDN_E_USAGE, "--share needs --committee, which lists the other members");
    m->has_share = true;
    struct dsdn_share_lock lock = m->lock.with;
    lock.kept = dsdn_service_credential(o->share);
    int rc = dsdn_share_file_read(o->share, &lock, &m->share, error);
    if (!rc && !roster_address(&m->roster, m->key.public_key))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--key is not the key of a member in %s", o->committee);
    return rc;
}

int committee_load(const struct coordinator_options *o, struct dsdn_sign_key *group, struct committee **out,
                   struct dsdn_error *error)
{
    *out = NULL;
    if (!o->share && !o->seat) return DSDN_OK;
    struct committee *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a committee");
    m->key = *group;
    int rc = committee_lock(o->passphrase, &m->key, &m->lock, error);
    if (!rc && o->committee) rc = roster_read(o->committee, &m->roster, error);
    if (!rc && o->share) rc = load_share(m, o, error);
    const char *address = rc ? NULL : roster_address(&m->roster, m->key.public_key);
    if (!rc) snprintf(m->address, sizeof m->address, "%s", address ? address : o->seat);
    if (rc) {
        committee_close(m);
        return rc;
    }
    dsdn_sign_wipe(group);
    memcpy(group->public_key, m->share.group_key, 32);
    *out = m;
    return DSDN_OK;
}

static void on_lie(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial)
{
    struct committee *m = self;
    char text[200];
    (void)sign, (void)partial; /* they are in the record */
    m->lies++;
    snprintf(text, sizeof text, "member %u sent a wrong partial signature", id);
    dsdn_trouble_on(m->c->seq.lines, &m->lying, "committee", text,
                    "submit the evidence with `dsdn accuse DATA/members.journal`");
}

/* Its shares of keys that were made in the log, and the one of --share. */
static int take_shares(struct committee *m, struct dsdn_error *error)
{
    const struct dsdn_frost_secret_share *share;
    int rc = m->has_share ? dsdn_seats_take(m->seats, &m->share, error) : DSDN_OK;
    for (uint32_t i = 0; !rc && (share = dsdn_keyring_share(m->keyring, i)); i++)
        rc = dsdn_seats_take(m->seats, share, error);
    return rc;
}

/* Does the log take the address, and do others reach it there? */
static bool may_register(const struct committee *m)
{
    return dsdn_registration_address(m->address) && strlen(m->address) <= 64 &&
           strncmp(m->address, "*:", 2) != 0 && strncmp(m->address, "0.0.0.0:", 8) != 0 &&
           strncmp(m->address, "[::]:", 5) != 0;
}

int committee_open(struct coordinator *c, struct dsdn_error *error)
{
    struct committee *m = c->committee;
    char path[4096];
    if (!m) return DSDN_OK;
    m->c = c;
    bool devnet = c->seq.genesis.event.chain_profile == DSDN_PROFILE_DEVNET;
    snprintf(path, sizeof path, "%.4000s/members.journal", c->seq.options->host.data);
    int rc = dsdn_member_record_open(path, c->seq.genesis.hash, RECORD_BYTES, &m->record, error);
    if (rc) return rc;
    struct dsdn_seats_options seats = {.genesis = c->seq.genesis.hash,
                                       .key = &m->key,
                                       .follow = c->seq.follow,
                                       .signer = c->seq.signer,
                                       .record = m->record,
                                       .slot_ms = devnet ? SLOT_DEVNET_MS : SLOT_MS,
                                       .first = c->seq.genesis.event.coordinator,
                                       .bundles = committee_take_bundles,
                                       .lied = on_lie,
                                       .self = m};
    m->seats = dsdn_seats_new(&seats);
    m->builder = dsdn_batch_builder_new();
    if (!m->seats || !m->builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    snprintf(path, sizeof path, "%.4000s/keyring.journal", c->seq.options->host.data);
    struct dsdn_keyring_options keyring = {
        .io = &dsdn_io_system, .path = path, .genesis = c->seq.genesis.hash, .lock = &m->lock.with};
    rc = dsdn_keyring_open(&keyring, &m->keyring, error);
    if (!rc) rc = take_shares(m, error);
    if (rc) return rc;
    struct dsdn_applicant_options applicant = {.genesis = c->seq.genesis.hash,
                                               .key = &m->key,
                                               .address = may_register(m) ? m->address : NULL,
                                               .keyring = m->keyring,
                                               .seats = m->seats};
    if (c->seq.options->validator) {
        applicant.nonce = c->seq.options->validator->nonce;
        applicant.self = c->seq.options->validator->self;
    } else {
        applicant.nonces_left = DSDN_OUTBOX_PLACES; /* what a dsdn-validator with this key can have under way */
    }
    m->applicant = dsdn_applicant_new(&applicant);
    if (!m->applicant) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a key ceremony");
    committee_look(c);
    return DSDN_OK;
}

static const char *port_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon ? colon + 1 : "";
}

int committee_add_peers(struct coordinator *c, struct dsdn_error *error)
{
    const struct committee *m = c->committee;
    struct peering *peering = &c->seq.host.peering;
    char key[65], peer[sizeof key + ROSTER_ADDRESS];
    if (!m || !peering->joined || strcmp(port_of(peering->listen), port_of(m->address)) != 0) return DSDN_OK;
    peering->seat = m->address;
    for (uint32_t i = 0; i < m->roster.members.cnt; i++) {
        if (dsdn_equal32(m->roster.members.list[i].key, m->key.public_key)) continue;
        dsdn_hex_encode(m->roster.members.list[i].key, 32, key);
        (void)snprintf(peer, sizeof peer, "%s@%s", key, m->roster.addresses[i]);
        if (!config_list_add(&peering->dialed.static_peers, peer)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    }
    return DSDN_OK;
}

int committee_listen(struct coordinator *c, struct dsdn_error *error)
{
    struct committee *m = c->committee;
    if (!m) return DSDN_OK;
    struct dsdn_carry_options carrier = {.message_max = DSDN_MEMBER_MESSAGE_MAX,
                                         .requests = COMMITTEE_REQUESTS,
                                         .halves_max = COMMITTEE_HALVES,
                                         .refusals = true};
    const char *address = c->seq.options->seat ? c->seq.options->seat : m->address;
    if (c->seq.options->validator) {
        address = c->seq.host.shared_listen;
        if (carrier.message_max < DSDN_WITNESS_FRAME_MAX) carrier.message_max = DSDN_WITNESS_FRAME_MAX;
    }
    return host_listen_rpc(&c->seq.host, &m->key, address, carrier, &m->carrier, NULL, error);
}

void committee_close(struct committee *m)
{
    if (!m) return;
    dsdn_carry_free(m->carrier);
    dsdn_applicant_free(m->applicant);
    dsdn_seats_free(m->seats);
    dsdn_keyring_close(m->keyring);
    dsdn_member_record_close(m->record);
    dsdn_batch_builder_free(m->builder);
    dsdn_buffer_free(&m->answer);
    dsdn_buffer_free(&m->message);
    dsdn_buffer_free(&m->deferred);
    forwarder_free(&m->forwarder);
    committee_unlock(&m->lock);
    dsdn_frost_wipe(&m->share, sizeof m->share);
    dsdn_sign_wipe(&m->key);
    free(m);
}

/* ---- what the log says ---- */

static const struct dsdn_state *state_of(const struct committee *m)
{
    return dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow));
}

void committee_look(struct coordinator *c)
{
    struct committee *m = c->committee;
    if (!m) return;
    dsdn_seats_look(m->seats, clock_time());
    struct dsdn_seats_view here = dsdn_seats_view(m->seats);
    memset(c->seq.key.public_key, 0, 32);
    if (here.members) memcpy(c->seq.key.public_key, here.members->group_key, 32); /* in whose name it publishes */
}

const struct dsdn_sign_key *committee_member_key(const struct committee *m)
{
    return &m->key;
}

bool committee_leads(const struct committee *m)
{
    return m && dsdn_seats_view(m->seats).leads;
}

void committee_applied(struct committee *m, const struct dsdn_state *s)
{
    if (m && m->applicant && !m->failed) m->failed = dsdn_applicant_applied(m->applicant, s, &m->failure);
}

/* Nobody draws whom the log does not know. */
static void tell_lack(struct committee *m)
{
    uint64_t lacks = dsdn_applicant_lacks(m->applicant);
    char text[200], tokens[CLI_TOKENS_LEN], key[65];
    if (!lacks) {
        dsdn_trouble_off(m->c->seq.lines, &m->poor, "committee");
        return;
    }
    dsdn_hex_encode(m->key.public_key, 32, key);
    snprintf(text, sizeof text, "this coordinator cannot be selected for a committee: its account %s needs %s more tokens to register",
             key, cli_tokens_text(lacks, tokens));
    if (!m->poor.on) dsdn_trouble_on(m->c->seq.lines, &m->poor, "committee", text, "transfer the tokens to that account");
}

struct dsdn_view committee_word(struct committee *m, uint64_t height)
{
    struct dsdn_view blob = {NULL, 0};
    if (m && m->c->seq.host.has_state && !m->failed)
        m->failed =
            dsdn_applicant_word(m->applicant, state_of(m), height, clock_time(), &blob, &m->failure);
    if (m) tell_lack(m);
    return blob;
}

void committee_said(struct committee *m, uint64_t height)
{
    dsdn_applicant_said(m->applicant, height);
}

bool committee_sign(struct committee *m, struct dsdn_ev_receipt_signed *e)
{
    return dsdn_notary_sign(dsdn_seats_notary(m->seats), e);
}

/* Secrets of epochs that nothing rolls back to. */
static int forget_old(struct committee *m, struct dsdn_error *error)
{
    enum { KEPT = 3 };
    uint64_t epoch = dsdn_head(state_of(m))->authority_epoch;
    return epoch > KEPT ? dsdn_keyring_over(m->keyring, epoch - KEPT, error) : DSDN_OK;
}

/* ---- signing ---- */

/* Its own seat is asked like any other, without a socket; and last, when the questions to the others are on
 * their way, because each seat waits for its disk. */
static int ask_self(struct committee *m, const struct dsdn_lead_out *out, struct dsdn_error *error)
{
    const uint64_t tag = out->tag;
    bool any;
    m->message.len = 0;
    int rc = dsdn_buffer_add(&m->message, out->head.bytes, out->head.len, error);
    if (!rc && out->body.len) rc = dsdn_buffer_add(&m->message, out->body.bytes, out->body.len, error);
    if (!rc) rc = committee_hear(m, &any, error);
    if (!rc)
        rc = dsdn_seats_hear(m->seats, (struct dsdn_view){m->message.bytes, m->message.len},
                             clock_time(), &m->answer, error);
    if (!rc)
        dsdn_lead_hear(dsdn_seats_lead(m->seats), tag, (struct dsdn_view){m->answer.bytes, m->answer.len},
                       clock_ticks());
    return rc;
}

/* The signature comes to the batch, which is the publisher's to post. */
static int take_signature(struct committee *m, const struct dsdn_lead_end *end, struct dsdn_error *error)
{
    struct dsdn_batch batch;
    char hash[65];
    m->message.len = 0;
    int rc = dsdn_buffer_add(&m->message, end->work.body.bytes, end->work.body.len, error);
    if (rc) return rc;
    memcpy(m->message.bytes + DSDN_HEADER_LEN, end->signature, 64);
    rc = dsdn_batch_decode(m->message.bytes, m->message.len, &batch, error);
    if (rc) return rc;
    dsdn_hex_encode(batch.hash, 32, hash);
    m->signatures++;
    m->sign_ms = end->ms;
    dsdn_line(m->c->seq.lines, DSDN_DEBUG, "committee", "signed %llu %.16s origin %llu: %zu bytes, in %llu ms%s",
              (unsigned long long)batch.header.sequence, hash, (unsigned long long)batch.header.origin.height,
              batch.len, (unsigned long long)end->ms, end->attempts > 1 ? ", after retries" : "");
    rc = dsdn_publisher_signed(m->c->seq.publisher, &batch, error);
    if (!rc) publish_promises(&m->c->seq);
    return rc;
}

static int sign_on(struct committee *m, uint64_t now, struct dsdn_error *error)
{
    struct dsdn_lead *lead = dsdn_seats_lead(m->seats);
    struct dsdn_lead_out out;
    struct dsdn_lead_end end;
    uint32_t receipts = 0;
    int rc =
        dsdn_seats_work(m->seats, dsdn_publisher_proposal(m->c->seq.publisher), clock_time(), now, error);
    while (!rc && dsdn_lead_next(lead, clock_ticks(), &out)) {
        if (dsdn_equal32(out.key, m->key.public_key))
            rc = ask_self(m, &out, error);
        else if (!committee_ask(m, out.key, out.tag, out.head, out.body))
            dsdn_lead_lost(lead, out.tag, now);
    }
    while (!rc && dsdn_seats_ended(m->seats, clock_ticks(), &end, &receipts)) {
        if (end.good) {
            rc = take_signature(m, &end, error);
            continue;
        }
        m->failures++;
        dsdn_line(m->c->seq.lines, DSDN_DEBUG, "committee", "batch %llu was not signed in this turn: %s",
                  (unsigned long long)end.work.sequence, end.why.message);
    }
    m->receipts += receipts;
    if (receipts) dsdn_authority_anew(m->c->authority);
    return rc;
}

int committee_turn(struct coordinator *c, struct dsdn_error *error)
{
    struct committee *m = c->committee;
    bool any = true;
    if (!m) return courier_turn(c, error);
    if (m->failed) { /* what it cannot keep it may not say */
        if (error) *error = m->failure;
        return m->failed;
    }
    committee_look(c);
    committee_give_up_late(m, clock_ticks());
    committee_name(m, clock_ticks());
    vacancy_turn(m, clock_ticks());
    int rc = forget_old(m, error);
    if (!rc) rc = committee_hear(m, &any, error);
    /* What is asked goes out when the carrier is asked what came, and answers lead to more questions. */
    for (any = true; !rc && any;) {
        uint64_t now = clock_ticks();
        committee_tell(m, now);
        rc = sign_on(m, now, error);
        if (!rc) rc = committee_hear(m, &any, error);
    }
    return rc;
}
