#include "client/explain.h"

#include <ctype.h>
#include <stdio.h>

/* The technical cause is not always shown, so each text is true of every failure that has its code. */
static const struct {
    int code;
    struct explanation texts;
} table[] = {
#define EXPLAIN(name, message_en, suggestion_en, message_id, suggestion_id) {DSDN_E_##name, {{message_en, message_id}, {suggestion_en, suggestion_id}}}
    EXPLAIN(USAGE, "The command, its settings or the project is not valid.",
            "Check the arguments; `dsdn help COMMAND` describes them. If a build failed, correct what the compiler reported.",
            "Perintah, pengaturannya, atau proyeknya tidak valid.",
            "Periksa argumennya; `dsdn help PERINTAH` menjelaskan cara memakainya. Jika build gagal, perbaiki kesalahan yang dilaporkan compiler."),
    EXPLAIN(IO, "A file or a server could not be reached.", "Check the network connection and the file permissions, then try again.",
            "Sebuah berkas atau server tidak dapat diakses.", "Periksa koneksi jaringan dan izin berkas, lalu coba lagi."),
    EXPLAIN(NO_SPACE, "There is not enough storage space.", "Free some space, then try again.",
            "Ruang penyimpanan tidak cukup.", "Kosongkan sebagian ruang, lalu coba lagi."),
    EXPLAIN(NO_MEMORY, "There is not enough memory.", "Close other programs, or use a machine with more memory.",
            "Memori tidak cukup.", "Tutup program lain, atau gunakan mesin dengan memori lebih besar."),
    EXPLAIN(NOT_FOUND, "What you asked for was not found.", "Check the name or path. `dsdn ls` lists your files, and `dsdn status` your deployments and workloads.",
            "Yang Anda minta tidak ditemukan.", "Periksa nama atau path-nya. `dsdn ls` menampilkan berkas Anda, dan `dsdn status` deployment serta workload Anda."),
    EXPLAIN(LOCKED, "Another program or machine is using this data.", "Wait for it to finish, or stop it. `dsdn bucket status NAME` shows who writes to a bucket.",
            "Program atau mesin lain sedang memakai data ini.",
            "Tunggu sampai selesai, atau hentikan. `dsdn bucket status NAMA` menunjukkan siapa yang menulis ke sebuah bucket."),
    EXPLAIN(AGAIN, "The network is not ready to answer.", "Wait a moment, then try again.",
            "Jaringan belum siap menjawab.", "Tunggu sebentar, lalu coba lagi."),
    EXPLAIN(EXISTS, "Something with this name exists already.", "Choose another name. Some commands replace it with --force.",
            "Sudah ada sesuatu dengan nama ini.", "Pilih nama lain. Beberapa perintah dapat menimpanya dengan --force."),
    EXPLAIN(ROLLED_BACK, "The newest part of the network's history was replaced while it was being read.", "Nothing is damaged. Try again.",
            "Bagian terbaru riwayat jaringan diganti ketika sedang dibaca.", "Tidak ada yang rusak. Coba lagi."),
    EXPLAIN(MALFORMED, "The data is not in the expected form.",
            "Check that this is the right file, and get it again from its source. A program may need other build options.",
            "Bentuk datanya tidak seperti yang diharapkan.",
            "Pastikan berkasnya benar, lalu ambil lagi dari sumbernya. Sebuah program mungkin memerlukan opsi build lain."),
    EXPLAIN(CHECKSUM, "The data is damaged.", "Get it again from its source or from a backup.",
            "Datanya rusak.", "Ambil lagi dari sumbernya atau dari cadangan."),
    EXPLAIN(TRUNCATED, "Part of the data is missing.", "Get it again from its source, or repeat the command that wrote it.",
            "Sebagian data hilang.", "Ambil lagi dari sumbernya, atau ulangi perintah yang menulisnya."),
    EXPLAIN(TOO_LARGE, "Something is larger than its limit allows.", "Make it smaller, or split it into parts.",
            "Ada yang ukurannya melebihi batas.", "Perkecil, atau bagi menjadi beberapa bagian."),
    EXPLAIN(FORMAT, "This kind of file, or this version of it, is not supported.", "Check that this is the right file. It may need other build options, or a newer DSDN.",
            "Jenis atau versi berkas ini tidak didukung.", "Pastikan berkasnya benar. Mungkin diperlukan opsi build lain, atau DSDN yang lebih baru."),
    EXPLAIN(WRONG_GENESIS, "The data belongs to another network.", "Compare the genesis hash with the published one, and use a separate --home for each network.",
            "Data ini milik jaringan lain.", "Bandingkan hash genesis dengan yang diumumkan, dan gunakan --home terpisah untuk tiap jaringan."),
    EXPLAIN(CHAIN, "The network's history, as it was received, does not fit together.", "Do not rely on this source. Try another one, and tell the network's operators.",
            "Riwayat jaringan yang diterima tidak bersambung.", "Jangan andalkan sumber ini. Coba sumber lain, dan beri tahu operator jaringan."),
    EXPLAIN(BODY_HASH, "The data does not match its hash.", "Do not use this copy. Get the data from another source.",
            "Data tidak cocok dengan hash-nya.", "Jangan gunakan salinan ini. Ambil data dari sumber lain."),
    EXPLAIN(SIGNATURE, "A signature is missing or not valid.", "Check that the right key is used, and that everyone who must sign has done so.",
            "Sebuah tanda tangan tidak ada atau tidak valid.", "Pastikan kuncinya benar, dan semua pihak yang wajib sudah menandatangani."),
    EXPLAIN(AUTHORITY, "The network did not allow this.", "Check that you use the right key, and that `dsdn balance` shows enough tokens.",
            "Jaringan tidak mengizinkan tindakan ini.", "Pastikan Anda memakai kunci yang benar, dan `dsdn balance` menunjukkan token yang cukup."),
    EXPLAIN(TIME, "A time or date is not valid.", "Check this machine's clock. If it is right, tell the network's operators.",
            "Sebuah waktu atau tanggal tidak valid.", "Periksa jam mesin ini. Jika sudah benar, beri tahu operator jaringan."),
    EXPLAIN(TYPE_DISABLED, "The network does not support this feature yet.", "Do without it, or ask the network's operators when they will upgrade.",
            "Jaringan belum mendukung fitur ini.", "Lanjutkan tanpa fitur itu, atau tanyakan kepada operator jaringan kapan mereka memperbaruinya."),
    EXPLAIN(BACKLOG, "A batch took new transactions while overdue work was waiting.", "That batch does not count. Try again, and tell the network's operators if it recurs.",
            "Sebuah batch menerima transaksi baru padahal ada pekerjaan yang tertunda.",
            "Batch itu tidak berlaku. Coba lagi, dan beri tahu operator jaringan jika terulang."),
    EXPLAIN(ROOT, "The data differs from what the network recorded.", "Do not use it. If you gave a root or a checkpoint, check it; otherwise try another source.",
            "Data berbeda dari yang dicatat jaringan.", "Jangan gunakan. Jika Anda memberikan root atau checkpoint, periksa lagi; jika tidak, coba sumber lain."),
    EXPLAIN(PROOF, "The data or the result could not be proved correct.", "Do not rely on it yet. Try again; for a file, `dsdn why NAME` shows what each node has.",
            "Data atau hasilnya tidak dapat dibuktikan benar.", "Jangan diandalkan dulu. Coba lagi; untuk berkas, `dsdn why NAMA` menunjukkan isi tiap node."),
    EXPLAIN(CURSOR, "A batch names an impossible position on the data availability layer.", "That batch does not count. Tell the network's operators.",
            "Sebuah batch menyebut posisi yang mustahil pada lapisan ketersediaan data.", "Batch itu tidak berlaku. Beri tahu operator jaringan."),
    EXPLAIN(EQUIVOCATION, "Two conflicting versions of the network's history were signed.", "Keep the log as evidence, and tell the network's operators.",
            "Ada dua versi riwayat jaringan yang bertentangan dan sama-sama ditandatangani.", "Simpan log sebagai bukti, dan beri tahu operator jaringan."),
    EXPLAIN(TRANSCRIPT, "This program computed other outcomes than the expected ones.", "Install the newest release. If they still differ, keep the log and report it.",
            "Hasil hitungan program ini berbeda dari yang diharapkan.", "Pasang rilis terbaru. Jika masih berbeda, simpan log dan laporkan."),
    EXPLAIN(DIRECT, "A batch left out transactions that it had to include.", "That batch does not count. Wait for a valid one, and tell the network's operators.",
            "Sebuah batch melewatkan transaksi yang wajib dimuatnya.", "Batch itu tidak berlaku. Tunggu batch yang valid, dan beri tahu operator jaringan."),
    EXPLAIN(INTERRUPTED, "The command was stopped before it finished.",
            "Run an upload or a download again to resume it. Before you repeat a payment or a workload, check `dsdn balance` or `dsdn status`.",
            "Perintah dihentikan sebelum selesai.",
            "Jalankan lagi unggahan atau unduhan untuk melanjutkannya. Sebelum mengulang pembayaran atau workload, periksa `dsdn balance` atau `dsdn status`."),
    EXPLAIN(INCOMPLETE, "The work was not completed: a program failed, tokens are short, or the network is still moving data.",
            "If a program failed, read its standard error. Otherwise check `dsdn balance` and `dsdn status`, and try again in a minute.",
            "Pekerjaan belum tuntas: sebuah program gagal, token kurang, atau jaringan masih memindahkan data.",
            "Jika program gagal, baca standard error-nya. Jika tidak, periksa `dsdn balance` dan `dsdn status`, lalu coba lagi setelah satu menit."),
    EXPLAIN(UPGRADE_REQUIRED, "The network uses a newer protocol than this program.", "Install a newer release of DSDN, then try again.",
            "Jaringan memakai protokol yang lebih baru daripada program ini.", "Pasang rilis DSDN yang lebih baru, lalu coba lagi."),
    EXPLAIN(CATALOGUE, "The ledger has rules of its own, and their module is missing or does not fit.",
            "Build the module with this release's headers, and give it as `--catalogue FILE.so`.",
            "Buku besar ini memiliki aturannya sendiri, dan modulnya tidak ada atau tidak cocok.",
            "Bangun modul dengan header rilis ini, lalu berikan sebagai `--catalogue FILE.so`."),
    EXPLAIN(UNVERIFIED, "The network's history could not be linked to a point that you trust.",
            "Ask the network's operators for a recent ticket or header, and give it to `dsdn init --force`.",
            "Riwayat jaringan tidak dapat dihubungkan ke titik yang Anda percayai.",
            "Minta tiket atau header terbaru kepada operator jaringan, lalu berikan kepada `dsdn init --force`."),
    EXPLAIN(INVARIANT, "The network's records do not add up, because one of its rules has a bug.",
            "Send the message to the network's operators, and make no payments until they answer.",
            "Catatan jaringan tidak cocok, karena salah satu aturannya memiliki bug.",
            "Kirim pesannya kepada operator jaringan, dan jangan melakukan pembayaran sampai mereka menjawab."),
    EXPLAIN(MISCONDUCT, "The network's history is valid, but a validator signed a wrong summary of it.",
            "Send the message to the network's operators.",
            "Riwayat jaringan sah, tetapi sebuah validator menandatangani ringkasan yang salah.",
            "Kirim pesannya kepada operator jaringan."),
#undef EXPLAIN
};

const struct explanation *client_explain_code(int code)
{
    static const struct explanation unknown = {{"An unexpected error occurred.", "Terjadi kesalahan yang tidak terduga."},
                                               {"Try again, and report it if it recurs.", "Coba lagi, dan laporkan jika terulang."}};
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (table[i].code == code) return &table[i].texts;
    return &unknown;
}

const char *client_explain_link(int code, char out[EXPLAIN_LINK_CAP])
{
    (void)snprintf(out, EXPLAIN_LINK_CAP, "docs/reference/troubleshooting.md#%s", dsdn_error_name(code));
    for (char *c = out; *c; c++) *c = (char)tolower((unsigned char)*c);
    return out;
}

void client_explain_error(struct dsdn_text *t, const struct dsdn_error *error, bool with_cause)
{
    const struct explanation *e = client_explain_code(error->code);
    char link[EXPLAIN_LINK_CAP];
    dsdn_text_member_string(t, "code", dsdn_error_name(error->code));
    dsdn_text_member_u64(t, "number", (uint64_t)error->code);
    dsdn_text_member_u64(t, "exit_status", (uint64_t)dsdn_error_exit(error->code));
    dsdn_text_member_string(t, "message_en", e->message[EXPLAIN_ENGLISH]);
    dsdn_text_member_string(t, "message_id", e->message[EXPLAIN_INDONESIAN]);
    dsdn_text_member_string(t, "suggestion_en", e->suggestion[EXPLAIN_ENGLISH]);
    dsdn_text_member_string(t, "suggestion_id", e->suggestion[EXPLAIN_INDONESIAN]);
    dsdn_text_member_string(t, "docs_link", client_explain_link(error->code, link));
    if (!with_cause) return;
    dsdn_text_member_string(t, "cause", error->message);
    if (*error->file) dsdn_text_member_string(t, "file", error->file);
    if (error->offset != DSDN_NO_OFFSET) dsdn_text_member_u64(t, "offset", error->offset);
    if (error->sequence != DSDN_NO_SEQUENCE) dsdn_text_member_u64(t, "batch", error->sequence);
}
