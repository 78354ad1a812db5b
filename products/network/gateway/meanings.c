/* meanings.c: an error's `message` has its cause, in English.  What it means for the user follows from its
 * code, or else from its status, so an error that is added elsewhere has both languages at once. */
#include "products/network/gateway/meanings.h"

#include <string.h>

static const struct {
    const char *code;
    struct dsdn_error_meaning meaning;
} by_code[] = {
    {"CATCHING_UP",
     {"the gateway is still reading the log; try again soon",
      "gateway masih membaca log; coba lagi sebentar lagi"}},
    {"COORDINATOR",
     {"no coordinator has accepted the transaction", "tidak ada koordinator yang menerima transaksi itu"}},
    {"DELETED", {"the file has been deleted", "berkas itu sudah dihapus"}},
    {"DENIED", {"this gateway does not serve the file", "gateway ini tidak menyajikan berkas itu"}},
    {"HANDLER",
     {"the site's program gave no valid response", "program situs itu tidak memberikan respons yang sah"}},
    {"LEASE_UNKNOWN",
     {"no rent has been paid for this owner", "belum ada sewa yang dibayar untuk pemilik ini"}},
    {"MOVING",
     {"the service is moving to another node; try again soon",
      "layanan sedang pindah ke node lain; coba lagi sebentar lagi"}},
    {"NODE_UNKNOWN", {"no such node is registered", "node itu tidak terdaftar"}},
    {"NO_HOLDER", {"no node has delivered the file", "tidak ada node yang mengirimkan berkas itu"}},
    {"PARTITIONED",
     {"this gateway is cut off from the network; try another one",
      "gateway ini terputus dari jaringan; coba gateway lain"}},
    {"PRIVATE_OBJECT", {"the file is not public", "berkas itu tidak bersifat publik"}},
    {"RECEIPT_UNKNOWN", {"there is no such receipt", "tanda terima itu tidak ada"}},
    {"STARTING",
     {"the service is starting; try again soon", "layanan sedang dimulai; coba lagi sebentar lagi"}},
    {"STOPPED", {"the service is not running", "layanan tidak sedang berjalan"}}};

static const struct {
    unsigned status;
    struct dsdn_error_meaning meaning;
} by_status[] = {
    {400, {"the request is not valid", "permintaan tidak sah"}},
    {403, {"the request is not allowed", "permintaan tidak diizinkan"}},
    {404, {"it was not found", "tidak ditemukan"}},
    {405, {"this path does not take that method", "jalur ini tidak menerima metode itu"}},
    {410, {"it is no longer available", "sudah tidak tersedia"}},
    {412, {"the file is not the expected version", "versi berkas tidak sesuai dengan yang diharapkan"}},
    {413, {"the request is too large", "permintaan terlalu besar"}},
    {416, {"the range lies outside the file", "rentang berada di luar berkas"}},
    {429, {"there are too many requests; try again later", "permintaan terlalu banyak; coba lagi nanti"}},
    {451, {"it is blocked for legal reasons", "diblokir karena alasan hukum"}},
    {501, {"this gateway does not offer that", "gateway ini tidak menyediakannya"}},
    {502,
     {"the gateway got no valid response from the network",
      "gateway tidak mendapat respons yang sah dari jaringan"}},
    {503,
     {"the gateway cannot answer now; try again later",
      "gateway tidak dapat menjawab sekarang; coba lagi nanti"}},
    {504, {"the network did not respond in time", "jaringan tidak merespons tepat waktu"}}};

struct dsdn_error_meaning gateway_error_meaning(unsigned status, const char *code)
{
    for (size_t i = 0; i < sizeof by_code / sizeof *by_code; i++)
        if (strcmp(code, by_code[i].code) == 0) return by_code[i].meaning;
    for (size_t i = 0; i < sizeof by_status / sizeof *by_status; i++)
        if (status == by_status[i].status) return by_status[i].meaning;
    return (struct dsdn_error_meaning){"the request failed", "permintaan gagal"};
}
