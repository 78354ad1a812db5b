/* certify.c: signs derived batches, and collects the committee's signatures into certificates. */
#include <stdlib.h>

#include "products/phantom/seat/internal.h"

enum { RESEND_MAX = 8, CERTIFICATE_MAX = 6 + PHANTOM_SEATS_MAX / 8 + 64 * PHANTOM_SEATS_MAX };

struct ballot {
    uint8_t hash[32], signature[64];
};

/* The signatures for one sequence.  They may arrive before this seat has derived the batch. */
struct tally {
    uint64_t epoch;
    struct phantom_members members;
    uint8_t percent;
    int position;
    bool voted;
    struct buffer batch; /* empty until it is derived */
    uint8_t hash[32];
    uint64_t derived_ms;
    uint64_t signers, reported;
    struct ballot ballots[PHANTOM_SEATS_MAX];
};

static struct tally **slot_of(struct phantom_seat *seat, uint64_t sequence)
{
    return &seat->tallies[sequence % UNCERTIFIED_MAX];
}

static void release(struct tally **slot)
{
    if (*slot) free((*slot)->batch.bytes);
    free(*slot);
    *slot = NULL;
}

void phantom_certify_free(struct phantom_seat *seat)
{
    for (uint64_t i = 0; i < UNCERTIFIED_MAX; i++) release(slot_of(seat, i));
}

/* The tally of a batch that is not applied yet.  One that an earlier committee began is void. */
static struct tally *open_tally(struct phantom_seat *seat, uint64_t sequence)
{
    struct tally **slot = slot_of(seat, sequence);
    if (*slot && (*slot)->epoch == seat->epoch.id) return *slot;
    release(slot);
    struct tally *tally = *slot = calloc(1, sizeof *tally);
    if (!tally) return phantom_seat_out_of_memory(seat), NULL;
    tally->epoch = seat->epoch.id;
    tally->members = seat->epoch.members;
    tally->position = seat->epoch.position;
    tally->percent = dsdn_head(seat->state)->quorum_pct;
    return tally;
}

static void write_own(struct phantom_seat *seat, const struct tally *tally, uint64_t sequence)
{
    uint8_t place[9] = {[8] = (uint8_t)tally->position};
    dsdn_store64(place, sequence);
    phantom_out_begin(seat, MESSAGE_SIGNATURE, tally->epoch);
    phantom_out_add(seat, place, sizeof place);
    phantom_out_add(seat, &tally->ballots[tally->position], sizeof(struct ballot));
}

static bool sign(struct phantom_seat *seat, const struct tally *tally, uint64_t sequence, uint8_t signature[64])
{
    const struct phantom_seat_signer *signer = seat->options.signer;
    uint32_t epoch = (uint32_t)tally->epoch;
    uint8_t message[32];
    if (signer)
        return phantom_seat_sign(signer, phantom_vote_statement(PHANTOM_SIGN_BATCH, seat->genesis, epoch, sequence, tally->hash), signature);
    dsdn_certificate_message(seat->genesis, epoch, sequence, tally->hash, message);
    if (!seat->options.skip_signatures) dsdn_sign(&seat->key, message, signature);
    return true;
}

static bool vote(struct phantom_seat *seat, struct tally *tally, uint64_t sequence)
{
    struct ballot *own = &tally->ballots[tally->position];
    if (seat->now_ms < seat->ballot_retry_ms) return false;
    if (!sign(seat, tally, sequence, own->signature)) {
        seat->ballot_retry_ms = seat->now_ms + seat->options.retry_ms;
        return false;
    }
    memcpy(own->hash, tally->hash, 32);
    tally->voted = true;
    tally->signers |= position_bit(tally->position);
    write_own(seat, tally, sequence);
    phantom_out_broadcast(seat);
    return true;
}

void phantom_certify_begin(struct phantom_seat *seat)
{
    const struct dsdn_batch *batch = &seat->prepared.batch;
    struct tally *tally = open_tally(seat, batch->header.sequence);
    if (!tally || !phantom_buffer_add(seat, &tally->batch, batch->bytes, batch->len)) return;
    memcpy(tally->hash, batch->hash, 32);
    tally->derived_ms = seat->now_ms;
    if (tally->position >= 0) vote(seat, tally, batch->header.sequence);
}

void phantom_certify_tick(struct phantom_seat *seat)
{
    bool voted = false;
    for (uint64_t sequence = seat->certified; sequence < seat_applied(seat); sequence++) {
        struct tally *tally = *slot_of(seat, sequence);
        if (tally->position >= 0 && !tally->voted) voted |= vote(seat, tally, sequence);
    }
    if (voted) phantom_seat_settle(seat);
}

void phantom_certify_resend(struct phantom_seat *seat, uint32_t peer)
{
    uint64_t first = seat->peers[peer].certified > seat->certified ? seat->peers[peer].certified : seat->certified;
    for (uint64_t sequence = first; sequence < seat_applied(seat) && sequence - first < RESEND_MAX; sequence++) {
        const struct tally *tally = *slot_of(seat, sequence);
        if (!tally->voted || seat->now_ms - tally->derived_ms < seat->options.retry_ms / 2 || !phantom_may_serve(seat, peer)) continue;
        write_own(seat, tally, sequence);
        phantom_serve(seat, peer);
    }
}

static void deliver(struct phantom_seat *seat, struct dsdn_view batch, struct dsdn_view certificate)
{
    if (seat_stopped(seat)) return;
    if (phantom_seat_stop(seat, seat->host.certified(seat->host.self, seat->certified, batch, certificate, &seat->failure))) return;
    release(slot_of(seat, seat->certified++));
    for (uint32_t peer = 0; peer < seat->peer_end; peer++)
        if (seat->peers[peer].batches_only && seat->peers[peer].certified + 1 == seat->certified) phantom_status_send(seat, peer);
}

void phantom_certify_flush(struct phantom_seat *seat)
{
    while (seat->certified < seat_applied(seat) && !seat_stopped(seat)) {
        const struct tally *tally = *slot_of(seat, seat->certified);
        uint32_t needed = dsdn_quorum_needed(tally->members.cnt, tally->percent), cnt = 0;
        if ((uint32_t)__builtin_popcountll(tally->signers) < needed) return;
        const uint8_t *signatures[PHANTOM_SEATS_MAX] = {0};
        for (uint32_t i = 0; i < tally->members.cnt && cnt < needed; i++) {
            if (!(tally->signers >> i & 1) || !dsdn_equal32(tally->ballots[i].hash, tally->hash)) continue;
            signatures[i] = tally->ballots[i].signature;
            cnt++;
        }
        if (cnt < needed) return;
        uint8_t certificate[CERTIFICATE_MAX];
        size_t len = dsdn_certificate_encode((uint32_t)tally->epoch, signatures, tally->members.cnt, certificate, sizeof certificate);
        deliver(seat, (struct dsdn_view){tally->batch.bytes, tally->batch.len}, (struct dsdn_view){certificate, len});
    }
}

int phantom_on_signature(struct phantom_seat *seat, uint32_t peer, struct dsdn_view body, struct dsdn_error *error)
{
    (void)peer;
    uint64_t epoch = dsdn_load64(body.bytes), sequence = dsdn_load64(body.bytes + 8);
    uint8_t position = body.bytes[16], message[32];
    const uint8_t *hash = body.bytes + 17, *signature = hash + 32;
    if (sequence < seat->certified || sequence - seat->certified >= UNCERTIFIED_MAX) return DSDN_OK;
    struct tally *tally = sequence < seat_applied(seat) ? *slot_of(seat, sequence) : open_tally(seat, sequence);
    if (!tally || tally->epoch != epoch) return DSDN_OK;
    if (position >= tally->members.cnt)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a signature is from position %u of a committee of %u", position, tally->members.cnt);

    struct ballot *ballot = &tally->ballots[position];
    bool second = tally->signers >> position & 1;
    if (second && (dsdn_equal32(ballot->hash, hash) || tally->reported >> position & 1)) return DSDN_OK;
    if (!seat->options.skip_signatures) {
        dsdn_certificate_message(seat->genesis, (uint32_t)epoch, sequence, hash, message);
        if (!dsdn_verify(seat->keys, tally->members.keys[position], message, signature))
            return dsdn_fail(error, DSDN_E_SIGNATURE, "the signature of position %u for batch %llu does not verify", position,
                             (unsigned long long)sequence);
    }
    if (second) {
        struct phantom_equivocation evidence = {.seat = tally->members.keys[position], .batches = true, .set_id = (uint32_t)epoch,
                                                .sequence = sequence, .hashes = {ballot->hash, hash},
                                                .signatures = {ballot->signature, signature}};
        tally->reported |= position_bit(position);
        if (seat->host.equivocated) seat->host.equivocated(seat->host.self, &evidence);
        return DSDN_OK;
    }
    memcpy(ballot, hash, sizeof *ballot);
    tally->signers |= position_bit(position);
    phantom_seat_settle(seat);
    return DSDN_OK;
}

/* A valid certificate for another batch than the derived one means that the committee is captured. */
static int verify_for_derived(struct phantom_seat *seat, const struct tally *tally, struct dsdn_view bytes,
                              const struct dsdn_certificate *certificate, struct dsdn_error *error)
{
    struct dsdn_batch batch;
    int rc = dsdn_batch_decode(bytes.bytes, bytes.len, &batch, error);
    if (!rc && certificate->set_id != tally->epoch)
        rc = dsdn_fail(error, DSDN_E_AUTHORITY, "the certificate of batch %llu is from the wrong committee", (unsigned long long)seat->certified);
    if (!rc && !seat->options.skip_signatures)
        rc = dsdn_certificate_verify(certificate, tally->members.keys[0], tally->members.cnt, tally->percent, seat->genesis,
                                     seat->certified, batch.hash, seat->keys, error);
    if (rc || dsdn_equal32(batch.hash, tally->hash)) return rc;
    return dsdn_fail(&seat->failure, DSDN_E_EQUIVOCATION, "the committee certified a batch %llu that differs from the one its DAG decides",
                     (unsigned long long)seat->certified);
}

int phantom_certify_adopt(struct phantom_seat *seat, struct dsdn_view batch, struct dsdn_view certificate, struct dsdn_error *error)
{
    struct dsdn_certificate decoded;
    int rc = dsdn_certificate_decode(certificate.bytes, certificate.len, &decoded, error);
    if (rc) return rc;
    certificate.len = decoded.len;
    if (seat->certified < seat_applied(seat)) {
        const struct tally *tally = *slot_of(seat, seat->certified);
        rc = verify_for_derived(seat, tally, batch, &decoded, error);
        batch = (struct dsdn_view){tally->batch.bytes, tally->batch.len};
    } else {
        rc = phantom_derive_adopt(seat, batch, &decoded, error);
    }
    if (rc) return rc;
    deliver(seat, batch, certificate);
    phantom_seat_settle(seat);
    return seat->failure.code;
}
