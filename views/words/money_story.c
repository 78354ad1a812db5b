#include "roles/receipts/queries.h"
#include "statemachine/clock.h"
#include "views/words/money_story.h"

#include "views/tokens.h"
#include "views/words/reasons.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/disputes/queries.h"
#include "roles/dsdn.h"
#include "roles/game/queries.h"
#include "roles/receipts/pot.h"
#include "roles/receipts/rewards.h"
#include "roles/reducers.h"
#include "roles/rent/queries.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

enum step {
    BEGAN_STORAGE,
    BEGAN_COMPUTING,
    MADE_STORAGE,
    MADE_COMPUTING,
    MADE_SLOT,
    VOUCHED,
    SIGNED,
    SIGNED_BY_SEATS,
    SIGNED_BY_MANY,
    UPHELD,
    DRAWN,
    DRAWN_NOTHING,
    CLAIMED,
    PAID,
    PAID_WITH_SEQUENCER,
    PAID_ON_MARKET,
    NEXT_SIGNATURE,
    NEXT_DRAW,
    NEXT_CLAIM,
    NEXT_REFUSED,
    NEXT_CHALLENGE,
    NEXT_GAME,
    NEXT_NOTHING,
    BACK_UNSIGNED,
    BACK_LOST,
    BACK_REFUTED,
    BACK_UNCLAIMED,
    BACK_REFUSED,
    EARNED,
    UNCOLLECTED,
    UNSIGNED,
    UNCLAIMED,
    UNCHALLENGED,
    NOT_PAID,
    PARTIAL,
    LEASE,
    KEPT,
    LASTS,
    RENEWS,
    LASTS_SHORT,
    BEHIND,
    ARREARS,
    ARREARS_BEGAN,
    ARREARS_PAID,
    OVER,
    WENT_IN,
    WENT_OUT,
    BEGAN_POOLED,
    MADE_POOLED,
    DECIDED,
    NEXT_SIGNATURE_POOLED,
    NEXT_DRAWS,
    NEXT_PROOFS,
    NEXT_REFUSED_POOLED,
    BACK_TO_POT,
    BACK_NOTHING_LEFT,
    UNCOLLECTED_POOLED,
    FORFEITED,
    FINED,
    LOST_ON_LEAVING,
    USED_UP,
    REFUSED
};

/* All places are %s, in the same order in both languages. */
static const struct {
    const char *name, *en, *id;
} texts[] = {
    [BEGAN_STORAGE] = {"began", "node %s earned rent for storing data of %s since %s",
                       "node %s memperoleh upah dari menyimpan data milik %s sejak %s"},
    [BEGAN_COMPUTING] = {"began", "node %s started a workload for %s on %s",
                         "node %s mulai menghitung untuk %s pada %s"},
    [MADE_STORAGE] = {"made", "the node collected %s tokens of rent, which created the receipt",
                      "node menagih sewa %s token; dari situ kuitansi ini dibuat"},
    [MADE_COMPUTING] = {"made", "the resources used cost %s tokens, which created the receipt",
                        "pemakaiannya bernilai %s token; dari situ kuitansi ini dibuat"},
    [MADE_SLOT] = {"made", "node %s billed %s tokens for hours of the slot %s, which %s has rented",
                   "node %s menagih %s token untuk jam sewa slot %s, yang disewa oleh %s"},
    [VOUCHED] = {"vouched", "committee member %s approved it in advance",
                 "anggota komite %s menyetujuinya lebih dahulu"},
    [SIGNED] = {"signed", "the sequencer of epoch %s signed it", "otoritas epoch %s menandatanganinya"},
    [SIGNED_BY_SEATS] = {"signed", "the committee of epoch %s signed it: %s",
                         "komite epoch %s menandatanganinya: %s"},
    [SIGNED_BY_MANY] = {"signed", "the committee of epoch %s signed it: %s and %s more",
                        "komite epoch %s menandatanganinya: %s dan %s lainnya"},
    [UPHELD] = {"signed", "nobody signed it, but governance upheld a dispute and accepted it",
                "tidak ada yang menandatanganinya, tetapi tata kelola mengabulkan sengketa dan menerimanya"},
    [DRAWN] = {"drawn", "block %s of %s of chunk %s was sampled for the storage proof",
               "blok %s dari %s pada bagian %s diundi untuk ditunjukkan oleh node"},
    [DRAWN_NOTHING] =
        {"drawn", "the node stores no block that could be sampled, so no storage proof is required",
         "node tidak menyimpan apa pun yang bloknya dapat diundi, jadi tidak ada yang harus ditunjukkan"},
    [CLAIMED] = {"claimed", "the node claimed it; it can be challenged until %s",
                 "node mengklaimnya; sampai %s klaim ini dapat disanggah"},
    [PAID] =
        {"paid",
         "of %s tokens, %s went to the operator %s (70 %%), %s to the validators (20 %%), %s to the treasury "
         "(10 %% plus the rounding remainder)",
         "dari %s token, %s untuk operator %s (70 %%), %s untuk validator (20 %%), %s untuk kas (10 %% "
         "dan sisa pembulatan)"},
    [PAID_WITH_SEQUENCER] =
        {"paid",
         "of %s tokens, %s went to the operator %s (70 %%), %s to the validators (20 %%), %s to the "
         "sequencer "
         "and the treasury (10 %% plus the rounding remainder)",
         "dari %s token, %s untuk operator %s (70 %%), %s untuk validator (20 %%), %s untuk otoritas dan kas "
         "(10 %% dan sisa pembulatan)"},
    [PAID_ON_MARKET] =
        {"paid",
         "of %s tokens, %s went to the operator %s (85 %%), %s to the validators (10 %%), and %s were burnt",
         "dari %s token, %s untuk operator %s (85 %%), %s untuk validator (10 %%), dan %s dibakar"},
    [NEXT_SIGNATURE] = {"next", "the sequencer must sign it by %s, or it is refunded to the payer",
                        "otoritas harus menandatanganinya; jika belum pada %s, uangnya kembali ke pembayar"},
    [NEXT_DRAW] = {"next", "the block for the storage proof is sampled in the next batch",
                   "yang harus ditunjukkan node diundi pada batch berikutnya"},
    [NEXT_CLAIM] =
        {"next",
         "the node must claim it by %s; it does so automatically, or its operator can run: dsdn claim %s",
         "node harus mengklaimnya sebelum %s: node melakukannya sendiri, atau operatornya: dsdn claim %s"},
    [NEXT_REFUSED] = {"refused", "a claim would be rejected, and on %s it is refunded to the payer",
                      "klaim akan ditolak, dan pada %s uangnya kembali ke pembayar"},
    [NEXT_CHALLENGE] = {"next", "it is paid on %s unless the result is proven wrong",
                        "dibayar pada %s kecuali ada yang membuktikan hasilnya salah"},
    [NEXT_NOTHING] = {"next", "nothing: the receipt is deleted on %s, and the payment stands",
                      "tidak ada: kuitansi ini dilupakan pada %s, yang sudah dibayar tetap"},
    [NEXT_GAME] =
        {"next",
         "the result is disputed; it is paid when the dispute ends, unless the result is proven wrong",
         "ada yang meragukan hasilnya; dibayar setelah itu diputuskan, kecuali hasilnya terbukti salah"},
    [BACK_REFUTED] = {"back", "%s tokens were refunded to %s: the result was proven wrong",
                      "%s token kembali ke %s: hasilnya terbukti salah"},
    [BACK_UNSIGNED] = {"back",
                       "%s tokens were refunded to %s: the sequencer did not sign the receipt in time",
                       "%s token kembali ke %s: otoritas tidak menandatangani kuitansi ini tepat waktu"},
    [BACK_LOST] =
        {"back", "%s tokens were refunded to %s: the node lost data of that owner before a block was sampled",
         "%s token kembali ke %s: node kehilangan sesuatu milik pemilik itu sebelum pengundian"},
    [BACK_UNCLAIMED] = {"back", "%s tokens were refunded to %s: they were not claimed in time",
                        "%s token kembali ke %s: tidak ada yang mengklaimnya tepat waktu"},
    [BACK_REFUSED] = {"back", "%s tokens were refunded to %s: any claim would have been rejected",
                      "%s token kembali ke %s: tidak ada klaim yang akan diterima"},
    [EARNED] = {"earned", "%s tokens were paid to its operator; receipts: %s",
                "%s token dibayarkan kepada operatornya; kuitansi: %s"},
    [UNCOLLECTED] =
        {"uncollected",
         "%s tokens are earned but not collected; the node collects once an owner owes receipt_min, "
         "automatically or "
         "with dsdn-node collect",
         "%s token diperoleh dan belum ditagih: node menagihnya sendiri, atau segera dengan dsdn-node "
         "collect; utang seorang pemilik harus mencapai parameter receipt_min dahulu"},
    [UNSIGNED] = {"unsigned", "%s tokens are waiting for the sequencer's signature or for sampling",
                  "%s token menunggu tanda tangan otoritas atau pengundian"},
    [UNCLAIMED] = {"unclaimed", "%s tokens are waiting for the node to claim them",
                   "%s token menunggu diklaim oleh node"},
    [UNCHALLENGED] = {"claimed", "%s tokens are claimed and can still be challenged",
                      "%s token sudah diklaim dan masih dapat disanggah"},
    [NOT_PAID] = {"refused", "%s tokens would not be paid now", "%s token tidak akan dibayar sekarang"},
    [PARTIAL] =
        {"partial", "more is pending than is shown here; for the full list, run: dsdn rewards",
         "yang masih dalam proses lebih banyak daripada yang dijumlahkan di sini; seluruhnya: dsdn rewards"},
    [LEASE] = {"lease", "%s tokens are paid in, and %s of them are unused",
               "%s token sudah dibayar, dan %s di antaranya belum terpakai"},
    [KEPT] = {"kept",
              "nodes are paid for %s bytes, counting every replica and at least 256 KiB per chunk: %s tokens "
              "a day",
              "node dibayar untuk %s byte, tiap salinan dihitung, dan tiap bagian minimal 256 KiB: %s token "
              "sehari"},
    [LASTS] = {"lasts", "the rent lasts until %s; then all files are deleted",
               "itu cukup sampai %s; setelah itu semua yang didaftarkan sebelumnya dihapus"},
    [RENEWS] = {"lasts", "the rent is prepaid until %s, and then renews from its payer's account",
                "sewa dibayar di muka sampai %s, lalu diperpanjang dari akun pembayarnya"},
    [LASTS_SHORT] =
        {"refused", "the rent lasts until %s, which is too short for new uploads: dsdn rent pay TOKENS",
         "itu hanya cukup sampai %s, terlalu singkat untuk menerima yang baru: dsdn rent pay TOKEN"},
    [BEHIND] =
        {"behind",
         "the rent is overdue, so nodes cannot collect; all files are deleted at the next check, on %s, "
         "unless it is paid: dsdn rent pay TOKENS",
         "yang terpakai melebihi yang dibayar, jadi node tidak dapat menagih; pada pemeriksaan "
         "berikutnya, %s, semuanya dihapus kecuali ada yang membayar: dsdn rent pay TOKEN"},
    [ARREARS] = {"behind",
                 "the rent is in arrears by %s tokens; all files are deleted on %s unless it is paid: dsdn "
                 "rent renew",
                 "sewa menunggak %s token; semua berkas dihapus pada %s jika tidak dibayar: dsdn rent renew"},
    [ARREARS_BEGAN] = {"behind", "the rent fell into arrears, and the grace period began",
                       "sewa mulai menunggak, dan masa tenggang dimulai"},
    [ARREARS_PAID] = {"restored", "the rent is no longer in arrears", "sewa tidak menunggak lagi"},
    [OVER] =
        {"over", "the rent ran out on %s, so all earlier files are deleted; pay rent and upload them again",
         "sewa habis pada %s, jadi semua yang didaftarkan sebelumnya dihapus; bayarlah, lalu unggah lagi"},
    [WENT_IN] = {"in", "%s tokens were paid into the lease, which now has %s",
                 "%s token masuk ke sewa, yang kini berisi %s"},
    [WENT_OUT] = {"out", "%s tokens were taken from the lease, which now has %s",
                  "%s token keluar dari sewa, yang kini berisi %s"},
    [USED_UP] = {"over", "the rent ran out: all earlier files are deleted",
                 "semuanya habis terpakai: semua yang didaftarkan sebelumnya dihapus"},
    [BEGAN_POOLED] = {"began", "node %s earned rent for storing data since %s",
                      "node %s memperoleh upah dari menyimpan data sejak %s"},
    [MADE_POOLED] = {"made", "the node collected its rent from all owners; the receipt is worth %s tokens",
                     "node menagih sewanya dari semua pemilik; kuitansi ini bernilai %s token"},
    [DECIDED] = {"drawn", "its storage challenges are decided; %s tokens remain after any losses and fines",
                 "tantangan penyimpanannya sudah diputuskan; tersisa %s token setelah kehilangan dan denda, "
                 "jika ada"},
    [NEXT_SIGNATURE_POOLED] =
        {"next", "the sequencer must sign it by %s, or it is added to the node's next receipt",
         "otoritas harus menandatanganinya; jika belum pada %s, uangnya masuk ke kuitansi node berikutnya"},
    [NEXT_DRAWS] = {"next", "the replicas that the node must prove are drawn with the next DA block",
                    "replika yang harus dibuktikan node diundi pada blok DA berikutnya"},
    [NEXT_PROOFS] = {"next", "the node must answer %s of %s storage challenges; it does so automatically",
                     "node harus menjawab %s dari %s tantangan penyimpanan; node melakukannya sendiri"},
    [NEXT_REFUSED_POOLED] = {"refused", "a claim would be rejected, and on %s the receipt expires",
                             "klaim akan ditolak, dan pada %s kuitansi ini kedaluwarsa"},
    [BACK_TO_POT] =
        {"back",
         "it expired: %s tokens are added to the node's next receipt, unless the node is deregistered",
         "kuitansi ini kedaluwarsa: %s token masuk ke kuitansi node berikutnya, kecuali node sudah keluar"},
    [BACK_NOTHING_LEFT] =
        {"back",
         "none of its %s tokens were paid: lost replicas and fines are deducted, and the share of a draw "
         "whose chunk was deleted is added to the node's next receipt",
         "dari %s token tidak ada yang dibayar: replika yang hilang dan denda dipotong, dan bagian undian "
         "yang datanya dihapus masuk ke kuitansi node berikutnya"},
    [UNCOLLECTED_POOLED] =
        {"uncollected",
         "%s tokens are earned but not collected; the node collects automatically from %s on, or with "
         "dsdn-node collect",
         "%s token diperoleh dan belum ditagih; node menagihnya sendiri mulai %s, atau dengan dsdn-node "
         "collect"},
    [FORFEITED] = {"forfeited", "%s tokens were deducted for lost replicas and fines",
                   "%s token dipotong karena replika yang hilang dan denda"},
    [FINED] = {"fine",
               "%s tokens are owed for missed storage challenges, and are deducted from later receipts",
               "%s token terutang karena tantangan penyimpanan yang terlewat, dan dipotong dari kuitansi "
               "berikutnya"},
    [LOST_ON_LEAVING] = {"lost", "%s tokens of rent since its last receipt are not paid, because the node has left",
                         "%s token sewa sejak kuitansi terakhirnya tidak dibayar, karena node sudah keluar"},
    [REFUSED] = {"refused", "it was rejected", "ini tidak dihitung"},
};

/* ---- words ---- */

static void tell(struct money_story *m, enum step step, uint64_t time_ms, ...)
{
    va_list en, id;
    if (m->cnt == MONEY_LINES) return;
    struct money_line *line = &m->lines[m->cnt++];
    line->step = texts[step].name;
    line->time_ms = time_ms;
    va_start(en, time_ms);
    va_copy(id, en);
    vsnprintf(line->en, sizeof line->en, texts[step].en, en);
    vsnprintf(line->id, sizeof line->id, texts[step].id, id);
    va_end(id);
    va_end(en);
}

/* Puts behind the newest line why that is so, and what to do. */
static void tell_why(struct money_story *m, dsdn_outcome refusal)
{
    struct reason why = reason_of(refusal);
    struct money_line *line = &m->lines[m->cnt - 1];
    size_t en = strlen(line->en), id = strlen(line->id);
    snprintf(line->en + en, sizeof line->en - en, ": %s: %s%s%s", why.code, why.meaning,
             why.advice ? "; " : "", why.advice ? why.advice : "");
    snprintf(line->id + id, sizeof line->id - id, ": %s: %s%s%s", why.code, why.meaning_id,
             why.advice ? "; " : "", why.advice ? why.advice_id : "");
}

/* Texts for a line, of which several are alive at a time. */
struct words {
    char date[32], units[5][CLI_TOKENS_LEN], keys[3][17], numbers[2][24];
};

static const char *date(struct words *w, uint64_t time_ms)
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm tm;
    if (time_ms > INT64_MAX || !gmtime_r(&seconds, &tm) ||
        !strftime(w->date, sizeof w->date, "%Y-%m-%d %H:%M:%S UTC", &tm))
        snprintf(w->date, sizeof w->date, "31 Dec 9999");
    return w->date;
}

static const char *units(struct words *w, int i, uint64_t amount)
{
    return cli_tokens_text(amount, w->units[i]);
}

static const char *key(struct words *w, int i, const uint8_t bytes[32])
{
    dsdn_hex_encode(bytes, 8, w->keys[i]);
    return w->keys[i];
}

static const char *number(struct words *w, int i, uint64_t n)
{
    snprintf(w->numbers[i], sizeof w->numbers[i], "%llu", (unsigned long long)n);
    return w->numbers[i];
}

/* ---- receipts ---- */

/* Whose seats have a bit; without a committee it was one key. */
static void tell_signed(struct money_story *m, const struct dsdn_state *s, const struct dsdn_row_receipt *r)
{
    char names[256] = "";
    struct words w;
    size_t len = 0, unnamed = 0;
    for (uint32_t i = 0; i < 8 * sizeof r->signers; i++) {
        uint8_t seat[10];
        if (!(r->signers[i / 8] >> i % 8 & 1)) continue;
        if (len + 20 >= sizeof names) {
            unnamed++;
            continue;
        }
        dsdn_store64_be(seat, r->epoch);
        seat[8] = (uint8_t)(i >> 8);
        seat[9] = (uint8_t)i;
        uint32_t row = dsdn_sys_committee_member_find(s, seat);
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", len ? ", " : "",
                                row == DSDN_NO_ROW
                                    ? "a former member"
                                    : key(&w, 0, dsdn_sys_committee_member_at(s, row)->coordinator_id));
    }
    if (unnamed)
        tell(m, SIGNED_BY_MANY, r->signed_ms, number(&w, 0, r->epoch), names, number(&w, 1, unnamed));
    else if (len)
        tell(m, SIGNED_BY_SEATS, r->signed_ms, number(&w, 0, r->epoch), names);
    else if (dsdn_dispute_upheld(s, r->receipt))
        tell(m, UPHELD, r->signed_ms);
    else
        tell(m, SIGNED, r->signed_ms, number(&w, 0, r->epoch));
}

static void tell_drawn(struct money_story *m, const struct dsdn_state *s, uint32_t row)
{
    struct words w;
    struct dsdn_claim_due due = dsdn_claim_due(s, row);
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    if (dsdn_receipt_pooled(r))
        tell(m, DECIDED, r->signed_ms, units(&w, 0, r->reward + r->paid));
    else if (due.chunk)
        tell(m, DRAWN, dsdn_receipt_at(s, row)->signed_ms, number(&w, 0, due.block),
             number(&w, 1, due.blocks), key(&w, 0, due.chunk));
    else
        tell(m, DRAWN_NOTHING, dsdn_receipt_at(s, row)->signed_ms);
}

void money_story_receipt(struct money_story *m, const struct dsdn_state *s, uint32_t row,
                         const struct dsdn_row_receipt *before)
{
    static const struct dsdn_row_receipt nothing;
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row), *was = before ? before : &nothing;
    bool storage = r->kind == DSDN_RECEIPT_STORAGE;
    uint64_t reward = r->reward + r->paid; /* one of them is 0 */
    struct words w;
    if (!was->made_ms && dsdn_receipt_pooled(r)) {
        tell(m, BEGAN_POOLED, r->since_ms, key(&w, 0, r->node), date(&w, r->since_ms));
        tell(m, MADE_POOLED, r->made_ms, units(&w, 0, reward));
    } else if (!was->made_ms && !storage && dsdn_contract_find(s, r->workload) != DSDN_NO_ROW) {
        tell(m, MADE_SLOT, r->made_ms, key(&w, 0, r->node), units(&w, 0, reward), key(&w, 1, r->workload),
             key(&w, 2, r->payer));
    } else if (!was->made_ms) {
        tell(m, storage ? BEGAN_STORAGE : BEGAN_COMPUTING, r->since_ms, key(&w, 0, r->node),
             key(&w, 1, r->payer), date(&w, r->since_ms));
        tell(m, storage ? MADE_STORAGE : MADE_COMPUTING, r->made_ms, units(&w, 0, reward));
    }
    if (r->vouched_ms && !was->vouched_ms) tell(m, VOUCHED, r->vouched_ms, key(&w, 0, r->voucher));
    if (r->signed_ms && !was->signed_ms) tell_signed(m, s, r);
    if (storage && r->state >= DSDN_RECEIPT_READY && was->state < DSDN_RECEIPT_READY) tell_drawn(m, s, row);
    if (r->state == DSDN_RECEIPT_CLAIMED && was->state != DSDN_RECEIPT_CLAIMED)
        tell(m, CLAIMED, 0, date(&w, dsdn_clock_wall(s, r->due_ms)));
    if (r->paid_ms && !was->paid_ms) {
        struct dsdn_reward_split split = dsdn_receipt_split(r->paid, r->market);
        bool shared = dsdn_state_v3(s) && DSDN_SETTING(s, publisher_reward_bps);
        enum step step = r->market ? PAID_ON_MARKET : shared ? PAID_WITH_SEQUENCER : PAID;
        tell(m, step, r->paid_ms, units(&w, 0, r->paid), units(&w, 1, split.node), key(&w, 0, r->payee),
             units(&w, 2, split.validators), units(&w, 3, r->paid - split.node - split.validators));
    }
}

static void tell_pending(struct money_story *m, const struct dsdn_state *s, const struct dsdn_row_receipt *r)
{
    uint32_t row = dsdn_pot_find(s, r->node);
    const struct dsdn_row_pot *pot = row == DSDN_NO_ROW ? NULL : dsdn_pot_at(s, row);
    struct words w;
    if (r->state == DSDN_RECEIPT_OPEN)
        tell(m, NEXT_SIGNATURE_POOLED, 0, date(&w, r->end_ms));
    else if (pot && pot->stage == DSDN_POT_PROVING)
        tell(m, NEXT_PROOFS, 0, number(&w, 0, pot->open), number(&w, 1, pot->draws));
    else
        tell(m, NEXT_DRAWS, 0);
}

void money_story_next(struct money_story *m, const struct dsdn_state *s, uint32_t row, uint64_t time_ms)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
    dsdn_outcome refusal =
        r->state == DSDN_RECEIPT_READY ? dsdn_claim_refusal(s, row, time_ms) : DSDN_RESULT(OK);
    struct words w;
    char receipt[65];
    dsdn_hex_encode(r->receipt, 32, receipt);
    if (dsdn_receipt_pooled(r) && r->state < DSDN_RECEIPT_READY) {
        tell_pending(m, s, r);
        return;
    }
    if (refusal) {
        tell(m, dsdn_receipt_pooled(r) ? NEXT_REFUSED_POOLED : NEXT_REFUSED, 0, date(&w, r->end_ms));
        tell_why(m, refusal);
        return;
    }
    static const enum step steps[] = {[DSDN_RECEIPT_OPEN] = NEXT_SIGNATURE,
                                      [DSDN_RECEIPT_SIGNED] = NEXT_DRAW,
                                      [DSDN_RECEIPT_READY] = NEXT_CLAIM,
                                      [DSDN_RECEIPT_CLAIMED] = NEXT_CHALLENGE,
                                      [DSDN_RECEIPT_PAID] = NEXT_NOTHING};
    if (r->state == DSDN_RECEIPT_CLAIMED && dsdn_game_about(s, r->workload))
        tell(m, NEXT_GAME, 0);
    else if (r->state < sizeof steps / sizeof *steps)
        tell(m, steps[r->state], 0, date(&w, r->state == DSDN_RECEIPT_CLAIMED ? dsdn_clock_wall(s, r->due_ms) : r->end_ms),
             receipt);
}

void money_story_back(struct money_story *m, const struct dsdn_state *s,
                      const struct dsdn_row_receipt *before, uint64_t time_ms)
{
    struct words w;
    const char *tokens = units(&w, 0, before->reward), *payer = key(&w, 0, before->payer);
    dsdn_outcome refusal = dsdn_payee_refusal(s, dsdn_node_find(s, before->node), before->payer, time_ms);
    if (dsdn_receipt_pooled(before)) {
        tell(m, before->state == DSDN_RECEIPT_SIGNED ? BACK_NOTHING_LEFT : BACK_TO_POT, time_ms, tokens);
    } else if (before->state == DSDN_RECEIPT_OPEN && time_ms >= before->end_ms) {
        tell(m, BACK_UNSIGNED, time_ms, tokens, payer);
    } else if (time_ms < before->end_ms) {
        tell(m, before->kind == DSDN_RECEIPT_STORAGE ? BACK_LOST : BACK_REFUTED, time_ms, tokens, payer);
    } else if (!refusal) {
        tell(m, BACK_UNCLAIMED, time_ms, tokens, payer);
    } else {
        tell(m, BACK_REFUSED, time_ms, tokens, payer);
        tell_why(m, refusal);
    }
}

/* ---- nodes ---- */

struct dsdn_reward_part money_take_lost(struct dsdn_reward_sum *sum)
{
    struct dsdn_reward_part lost = {0, 0};
    if (!sum->due_ms || sum->refusal != DSDN_UNMET(NODE_CLOSED)) return lost;
    lost = sum->stage[DSDN_REWARD_UNCOLLECTED];
    sum->stage[DSDN_REWARD_UNCOLLECTED] = (struct dsdn_reward_part){0, 0};
    sum->refused.units -= lost.units;
    sum->refused.cnt -= lost.cnt;
    if (!sum->refused.cnt) sum->refusal = DSDN_RESULT(OK);
    return lost;
}

void money_story_sum(struct money_story *m, const struct dsdn_reward_sum *whole)
{
    struct dsdn_reward_sum rest = *whole, *sum = &rest;
    const struct dsdn_reward_part lost = money_take_lost(&rest);
    const struct {
        enum step step;
        uint64_t units;
    } stages[] = {
        {sum->due_ms ? UNCOLLECTED_POOLED : UNCOLLECTED, sum->stage[DSDN_REWARD_UNCOLLECTED].units},
        {UNSIGNED, sum->stage[DSDN_REWARD_UNSIGNED].units + sum->stage[DSDN_REWARD_UNDRAWN].units},
        {UNCLAIMED, sum->stage[DSDN_REWARD_UNCLAIMED].units},
        {UNCHALLENGED, sum->stage[DSDN_REWARD_CLAIMED].units}};
    struct words w;
    tell(m, EARNED, sum->paid_ms, units(&w, 0, sum->earned), number(&w, 0, sum->paid_cnt));
    for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
        if (stages[i].units) tell(m, stages[i].step, 0, units(&w, 0, stages[i].units), date(&w, sum->due_ms));
    if (lost.units) tell(m, LOST_ON_LEAVING, 0, units(&w, 0, lost.units));
    if (sum->forfeited) tell(m, FORFEITED, 0, units(&w, 0, sum->forfeited));
    if (sum->fine) tell(m, FINED, 0, units(&w, 0, sum->fine));
    if (sum->refusal) {
        tell(m, NOT_PAID, 0, units(&w, 0, sum->refused.units));
        tell_why(m, sum->refusal); /* once for all: mostly it is the node */
    }
    if (sum->partial) tell(m, PARTIAL, 0);
}

void money_story_node(struct money_story *m, const struct dsdn_state *s, const uint8_t node[32],
                      uint64_t time_ms)
{
    if (!dsdn_rent_known(s) || dsdn_node_find(s, node) == DSDN_NO_ROW) return;
    struct dsdn_reward_sum sum = dsdn_rewards_owed(s, node, time_ms, UINT32_MAX);
    money_story_sum(m, &sum);
}

/* ---- leases ---- */

void money_story_lease(struct money_story *m, const struct dsdn_state *s, const uint8_t owner[32],
                       uint64_t time_ms)
{
    struct dsdn_lease_now l;
    struct words w;
    if (!dsdn_rent_lease(s, owner, time_ms, &l)) return;
    const struct dsdn_row_lease *row = dsdn_lease_at(s, dsdn_lease_find(s, owner));
    tell(m, LEASE, 0, units(&w, 0, l.funds), units(&w, 1, l.left));
    if (l.bytes) tell(m, KEPT, 0, number(&w, 0, l.bytes), units(&w, 0, dsdn_rent_cost(s, l.bytes, 86400)));
    if (l.over)
        tell(m, OVER, 0, date(&w, row->ended_ms));
    else if (l.bytes && !dsdn_zero32(row->payer) &&
             (dsdn_payer_available(s, row->payer, time_ms) > l.debt ||
              dsdn_payer_available(s, owner, time_ms) > l.debt))
        tell(m, RENEWS, 0, date(&w, l.arrears_ms));
    else if (l.debt)
        tell(m, ARREARS, 0, units(&w, 0, l.debt), date(&w, l.deletion_ms));
    else if (l.bytes && !l.left && !dsdn_rent_deposits(s))
        tell(m, BEHIND, 0, date(&w, row->look_ms));
    else if (l.bytes)
        tell(m, dsdn_rent_covers(s, owner, 0, time_ms) ? LASTS_SHORT : LASTS, 0, date(&w, l.deletion_ms));
}

void money_story_moved(struct money_story *m, const struct dsdn_row_lease *before,
                       const struct dsdn_row_lease *now)
{
    struct words w;
    if (now->funds != before->funds)
        tell(m, now->funds > before->funds ? WENT_IN : WENT_OUT, 0,
             units(&w, 0,
                   now->funds > before->funds ? now->funds - before->funds : before->funds - now->funds),
             units(&w, 1, now->funds));
    if (now->arrears_end_ms && !before->arrears_end_ms) tell(m, ARREARS_BEGAN, 0);
    if (!now->arrears_end_ms && before->arrears_end_ms && !now->over) tell(m, ARREARS_PAID, 0);
    if (now->over && !before->over) tell(m, USED_UP, 0);
}

void money_story_refused(struct money_story *m, dsdn_outcome outcome)
{
    tell(m, REFUSED, 0);
    tell_why(m, outcome);
}

/* ---- for programs ---- */

void money_story_json(const struct money_story *m, struct dsdn_text *t)
{
    dsdn_text_key(t, "story");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < m->cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "step", m->lines[i].step);
        if (m->lines[i].time_ms) dsdn_text_member_decimal(t, "time_ms", m->lines[i].time_ms);
        dsdn_text_member_string(t, "message_id", m->lines[i].id);
        dsdn_text_member_string(t, "message_en", m->lines[i].en);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}
