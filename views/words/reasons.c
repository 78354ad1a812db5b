#include "views/words/reasons.h"

#include "roles/dsdn.h"
#include "roles/reducers.h"

static const struct {
    uint16_t code;
    const char *text;
} meanings[] = {
#define MEANING(name, text) {DSDN_CODE_##name, (text)},
#include "views/words/meanings.def"
#undef MEANING
};

/* Of outcomes without a code. */
static const char *const outcomes[DSDN_OUTCOME_CNT] = {
    [DSDN_OUTCOME_OK] = "diterapkan",
    [DSDN_OUTCOME_DUPLICATE] = "nonce ini sudah diterima sebelumnya",
    [DSDN_OUTCOME_STALE] = "nonce ini sudah terlalu lama",
    [DSDN_OUTCOME_EXPIRED] = "valid_until sudah lewat",
    [DSDN_OUTCOME_CONFLICT] = "bertentangan dengan yang sudah tercatat",
    [DSDN_OUTCOME_BAD_SIGNATURE] = "sebuah tanda tangan di dalamnya salah",
    [DSDN_OUTCOME_NOT_AUTHORISED] = "penulisnya tidak berhak mengatakannya",
    [DSDN_OUTCOME_PRECONDITION] = "sebuah syarat tidak terpenuhi; kodenya mengatakan yang mana",
    [DSDN_OUTCOME_LIMIT] = "batas protokol tercapai; untuk nonce: terlalu jauh di depan",
    [DSDN_OUTCOME_DISABLED] = "tingkat fitur jaringan ini tidak mencakupnya",
    [DSDN_OUTCOME_NO_EFFECT] = "sudah demikian adanya",
};

/* What the author can do about it. */
static const struct {
    dsdn_outcome outcome;
    const char *en, *id;
} advices[] = {
    /* money that was earned */
    {DSDN_UNMET(RENT_BEHIND), "wait until the owner pays, or pay on their behalf: dsdn rent pay TOKENS --owner KEY",
     "tunggu sampai pemiliknya membayar, atau bayarlah untuknya: dsdn rent pay TOKEN --owner KUNCI"},
    {DSDN_UNMET(REWARD_TOO_SMALL), "collect later, when the reward is larger", "tagih nanti: jumlahnya bertambah"},
    {DSDN_UNMET(RECEIPT_UNKNOWN), "list the existing receipts: dsdn rewards",
     "dsdn rewards menampilkan yang ada"},
    {DSDN_UNMET(RECEIPT_UNSIGNED), "claim it once it is signed", "klaim setelah ditandatangani"},
    {DSDN_UNMET(RECEIPT_UNDRAWN), "claim it after the next batch", "klaim setelah batch berikutnya"},
    {DSDN_UNMET(RECEIPT_UNPROVEN), "keep the node running; it answers by itself", "biarkan node berjalan; node menjawab sendiri"},
    {DSDN_UNMET(RECEIPT_CLAIMED), "no action is needed", "tidak ada lagi yang perlu dilakukan"},
    {DSDN_UNMET(PROOF_PATH), "prove the sampled block; dsdn claim builds the proof",
     "tunjukkan blok yang diundi: dsdn claim menyiapkannya"},
    {DSDN_UNMET(SELF_DEALING), "a payer cannot earn from its own node, so the reward is refunded",
     "tidak ada yang memperoleh upah dari dirinya sendiri: uangnya kembali ke pembayar"},
    /* nodes */
    {DSDN_UNMET(NODE_UNKNOWN), "register it: dsdn node register", "daftarkan: dsdn node register"},
    {DSDN_UNMET(NODE_CLOSED), "register the node again before the receipt expires, once it has no replicas",
     "daftarkan lagi node ini sebelum kuitansinya berakhir, setelah replikanya tidak ada lagi"},
    {DSDN_UNMET(STAKE_MISSING), "stake tokens on the node: dsdn stake NODE TOKENS",
     "kunci token di belakang node: dsdn stake NODE TOKEN"},
    {DSDN_UNMET(STAKE_BELOW_MINIMUM), "stake more tokens on the node: dsdn stake NODE TOKENS",
     "kunci lebih banyak token di belakang node: dsdn stake NODE TOKEN"},
    /* who pays */
    {DSDN_UNMET(RENT_MISSING), "pay rent first: dsdn rent pay TOKENS",
     "bayar sewa dahulu: dsdn rent pay TOKEN"},
    {DSDN_UNMET(STALE_PRICE), "try again when the validators report a token price; stored files are not affected",
     "coba lagi setelah validator melaporkan harga token; berkas yang tersimpan tidak terpengaruh"},
    {DSDN_UNMET(LEASE_UNKNOWN), "pay rent first: dsdn rent pay TOKENS",
     "bayar sewa dahulu: dsdn rent pay TOKEN"},
    {DSDN_UNMET(RENT_TOO_LOW), "withdraw less, or delete files first",
     "ambil lebih sedikit, atau hapus berkas dahulu"},
    {DSDN_UNMET(BALANCE_TOO_LOW), "add tokens to the account", "minta token dikirim ke akun ini"},
    {DSDN_UNMET(FEE_TOO_LOW), "add tokens to the account, or raise --gas-price", "tambahkan token ke akun ini, atau naikkan --gas-price"},
    {DSDN_UNMET(OUT_OF_GAS), "raise the limit in FeeOffered, or leave that event out",
     "naikkan batas dalam FeeOffered, atau hilangkan peristiwa itu"},
    {DSDN_UNMET(FEE_ABOVE_MAX), "allow a higher fee", "izinkan biaya yang lebih tinggi"},
    /* events */
    {DSDN_RESULT(NOT_AUTHORISED), "sign it with a key that is allowed to submit it",
     "biarkan yang berhak menandatanganinya"},
    {DSDN_RESULT(BAD_SIGNATURE), "get a new signature", "minta ditandatangani lagi"},
    {DSDN_RESULT(EXPIRED), "sign it again with a later valid_until",
     "tandatangani lagi dengan valid_until yang lebih lama"},
    {DSDN_RESULT(DUPLICATE), "sign it again with the next nonce",
     "tandatangani lagi dengan nonce berikutnya"},
    {DSDN_RESULT(STALE), "sign it again with the next nonce", "tandatangani lagi dengan nonce berikutnya"},
    {DSDN_RESULT(LIMIT), "submit it again later", "ulangi nanti"},
};

struct reason reason_of(dsdn_outcome outcome)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    uint8_t number = DSDN_OUTCOME_NUMBER(outcome);
    struct reason r = {.code = code ? dsdn_code_name(&dsdn_catalogue, code) : dsdn_outcome_name(number),
                       .meaning = dsdn_outcome_doc(number),
                       .meaning_id = number < DSDN_OUTCOME_CNT && outcomes[number]
                                         ? outcomes[number]
                                         : dsdn_outcome_doc(number)};
    for (const struct dsdn_code_name *c = dsdn_catalogue.codes; code && c->name; c++)
        if (c->code == code) r.meaning = r.meaning_id = c->doc;
    for (size_t i = 0; code && i < sizeof meanings / sizeof *meanings; i++)
        if (meanings[i].code == code) r.meaning_id = meanings[i].text;
    for (size_t i = 0; i < sizeof advices / sizeof *advices; i++) {
        if (advices[i].outcome != outcome) continue;
        r.advice = advices[i].en;
        r.advice_id = advices[i].id;
    }
    return r;
}
