#include "apps/dsdn/language.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *english, *indonesian;
} texts[] = {
    /* an upload (sinks/files/upload_say.c) */
    {"another", "lain"},
    {"a second", "kedua"},
    {"a third", "ketiga"},
    {"a fourth", "keempat"},
    {"a fifth", "kelima"},
    {"a node", "sebuah node"},
    {"stored", "tersimpan"},
    {"read %llu of %llu bytes", "terbaca %llu dari %llu byte"},
    {"sent; waiting for the log to record the chunks (%u of %u left)", "terkirim, menunggu log mencatat bagian (sisa %u dari %u)"},
    {"sent %u of %u chunks, next to %s", "terkirim %u dari %u bagian, berikutnya ke %s"},
    {"stored %u of %u, waiting for %s to finish its copy", "tersimpan %u dari %u, menunggu %s menyelesaikan salinannya"},
    {"sent %u of %u chunks; no node assigned to the others responds",
     "terkirim %u dari %u bagian; tidak ada node penerima bagian lainnya yang menjawab"},
    {"sent %u of %u chunks; no node assigned to the others has free space",
     "terkirim %u dari %u bagian; tidak ada ruang di node penerima bagian lainnya"},
    {"stored %u of %u; %s does not respond, and its copy will be reassigned in %u min, even if this command exits",
     "tersimpan %u dari %u; %s tidak menjawab, dan salinannya direncanakan ulang dalam %u menit, juga tanpa perintah ini"},
    {"stored %u of %u, waiting for %s, which does not respond", "tersimpan %u dari %u, menunggu %s, yang tidak menjawab"},
    {"stored %u of %u, waiting for a node in %s zone", "tersimpan %u dari %u, menunggu node di zona %s"},
    {"only %s can take a copy now, but this upload pays for %s and waits for all of them",
     "saat ini hanya %s yang dapat menerima salinan, tetapi unggahan ini membayar %s dan menunggu semuanya"},
    {"warning: %u pieces, but only %s; whoever has several wallets can get enough pieces to destroy the file",
     "peringatan: %u potongan, tetapi hanya %s; pemilik beberapa dompet bisa mendapat cukup potongan untuk memusnahkan berkas"},
    {"this file is already stored", "berkas ini sudah pernah disimpan, dan masih ada"},
    {"the placement passed over some nodes; sending spare copies to them",
     "penempatan melewati beberapa node; mengirim salinan cadangan ke node tersebut"},
    {"warning: the sequencer may have chosen all nodes of %u of the %u chunks, and could destroy the file.  Keep the original",
     "peringatan: sequencer mungkin memilih semua node untuk %u dari %u bagian, dan dapat memusnahkan berkas ini.  Simpan berkas aslinya"},
    {"warning: these nodes were passed over and have no spare copy: %s.  Run the command again to retry",
     "peringatan: node berikut dilewati dan tidak punya salinan cadangan: %s.  Ulangi perintah ini untuk mencoba lagi"},
    /* waiting */
    {"the DA node", "node lapisan DA"},
    {"the coordinator", "koordinator"},
    {"%s is available again", "%s menjawab lagi"},
    {"genesis hash: %s", "hash genesis: %s"},
    {"this genesis came from the server and is unverified: compare its hash with the published one, or pin it with --genesis-hash",
     "genesis ini dipercaya begitu saja dari server: bandingkan hash-nya dengan yang diumumkan jaringan, atau tetapkan dengan --genesis-hash"},
    {"the log is verified against it; a checkpoint needs the signatures of two thirds of its validators, or of its sequencer if it has none",
     "log diverifikasi terhadapnya; checkpoint memerlukan tanda tangan dua pertiga validatornya, atau sequencer-nya jika tidak ada validator"},
    {"Celestia is read from %s, which the coordinator named; no token is sent there (--da chooses another node)",
     "Celestia dibaca dari %s, yang disebutkan koordinator; tidak ada token yang dikirim ke sana (--da memilih node lain)"},
    {"Celestia is read from a light node at %s, with the token of DA_AUTH_TOKEN or --token-file (--da chooses another node)",
     "Celestia dibaca dari light node di %s, dengan token dari DA_AUTH_TOKEN atau --token-file (--da memilih node lain)"},
    {"the unused key that init made is now %s", "kunci buatan init yang belum terpakai sekarang ada di %s"},
    {"waiting for %s: %s", "menunggu %s: %s"},
    {"waiting for another dsdn command to release %s", "menunggu perintah dsdn lain melepaskan %s"},
    {"waiting for one of %d other dsdn commands to exit", "menunggu salah satu dari %d perintah dsdn lain selesai"},
    {"%s is registered; it will receive chunks once the network admits it",
     "%s terdaftar, dan menerima bagian berkas setelah jaringan menerimanya"},
    {"%s is registered and active", "%s terdaftar dan aktif"},
    {"warning: the token file %s cannot be read; other commands fail until it can",
     "peringatan: berkas token %s tidak dapat dibaca; perintah lain gagal selama belum terbaca"},
    {"it is active", "node ini aktif"},
    {"it has left the network", "node ini sudah keluar dari jaringan"},
    {"it gets no work: it is banned", "node ini tidak mendapat pekerjaan: diblokir"},
    {"it gets no work: it is retiring", "node ini tidak mendapat pekerjaan: sedang dipensiunkan"},
    {"it gets no work: it is quarantined", "node ini tidak mendapat pekerjaan: dikarantina"},
    {"it gets no work: the network's founders have not admitted it",
     "node ini tidak mendapat pekerjaan: belum diterima oleh para pendiri jaringan"},
    {"it gets no work: it is quarantined until it passes the coordinator's probes at its registered address",
     "node ini tidak mendapat pekerjaan: dikarantina sampai lulus pemeriksaan koordinator di alamat terdaftarnya"},
    /* outages */
    {"the DA layer is unavailable; following its fallback layers", "lapisan DA tidak tersedia; mengikuti lapisan cadangannya"},
    {"warning: the DA node is unavailable; using the local log, which is %s old and lacks any later changes",
     "peringatan: node DA tidak tersedia; memakai log lokal, yang berumur %s dan tidak memuat perubahan sesudahnya"},
    {"warning: the DA node has no recent block; the log is %s old and lacks any later changes",
     "peringatan: node DA tidak memiliki blok baru; log berumur %s dan tidak memuat perubahan sesudahnya"},
    /* nouns that are counted */
    {"chunk", "bagian"},
    {"chunks", "bagian"},
    {"workload", "beban kerja"},
    {"workloads", "beban kerja"},
    {"reward", "imbalan"},
    {"rewards", "imbalan"},
    {"zone", "zona"},
    {"zones", "zona"},
    {"operator", "operator"},
    {"operators", "operator"},
    {"held by %s", "disimpan oleh %s"},
    {"it gets no chunks yet: it is waiting for its ring positions", "node ini belum mendapat potongan: menunggu posisinya di ring"},
    {"step", "langkah"},
    {"steps", "langkah"},
    {"receipt", "kuitansi"},
    {"receipts", "kuitansi"},
    {"node", "node"},
    {"nodes", "node"},
    {"copy", "salinan"},
    {"copies", "salinan"},
    {"second", "detik"},
    {"seconds", "detik"},
    {"minute", "menit"},
    {"minutes", "menit"},
    {"hour", "jam"},
    {"hours", "jam"},
    {"day", "hari"},
    {"days", "hari"},
    {"byte", "byte"},
    {"bytes", "byte"},
    {"%llu of %s", "%llu dari %s"},
    {"no node has sent anything for %llu s", "tidak ada node yang mengirim data selama %llu detik"},
    /* dsdn node */
    {"serves it until another node has it", "melayaninya sampai node lain memilikinya"},
    {"%s has address %s, zone %s, capacity %u GiB", "%s beralamat %s, di zona %s, dengan kapasitas %u GiB"},
    {"waiting for the node to collect its rent", "menunggu node menagih sewanya"},
    {"waiting for the node to stop accepting new chunks", "menunggu node berhenti menerima bagian baru"},
    {"%s (%s) left to move; %u without a replica on a remaining node",
     "%s (%s) belum dipindahkan; %u belum memiliki replika di node yang tetap tinggal"},
    {"waiting for %s, running or still open to challenge",
     "menunggu %s yang masih berjalan atau masih dapat digugat"},
    {"waiting for %s to be claimed", "menunggu %s diklaim"},
    {"%s has left the network and may be switched off", "%s telah keluar dari jaringan dan boleh dimatikan"},
    {"%s is retiring and must keep running; run this command without --no-wait to finish",
     "%s sedang dipensiunkan dan harus tetap berjalan; jalankan perintah ini tanpa --no-wait untuk menyelesaikannya"},
    {"to get its stake back: dsdn stake %s TOKENS --withdraw", "untuk menarik jaminannya: dsdn stake %s TOKENS --withdraw"},
    /* files */
    {"  (not stored yet: upload it again to resume)", "  (belum tersimpan: unggah lagi, dan proses berlanjut)"},
    {"this key has no files", "log tidak memiliki berkas dari kunci ini"},
    {"`dsdn list --all --long` also shows expired files and objects without a name",
     "`dsdn list --all --long` juga menampilkan berkas kedaluwarsa dan objek tanpa nama"},
    {"warning: listing cached names only, because the log cannot be read: %.*s",
     "peringatan: hanya nama yang tersimpan di sini yang ditampilkan, karena log tidak dapat dibaca: %.*s"},
    {"warning: a later upload of this name has not finished; using the last complete version",
     "peringatan: unggahan yang lebih baru dengan nama ini belum selesai; memakai versi lengkap terakhir"},
    {"a newer version has this name; storing this content again to make it the current version",
     "ada versi yang lebih baru dengan nama ini; isi ini disimpan lagi agar menjadi versi terkini"},
    {"deleted by its owner", "dihapus oleh pemiliknya"},
    {"%u of %u copies, %s%s", "%u dari %u salinan, %s%s"},
    {": more are being made", ": salinan lain sedang dibuat"},
    {": the others are on nodes that do not respond", ": sisanya ada di node yang tidak menjawab"},
    {": no further copy is assigned; see `dsdn why`", ": belum ada salinan lain yang ditugaskan; lihat `dsdn why`"},
    {"node %s is unreachable: %s%s", "node %s tidak dapat dihubungi: %s%s"},
    {"; the coordinator last reached it %s ago", "; koordinator terakhir menghubunginya %s yang lalu"},
    {"%u of %u chunk replicas passed the check: %u of %u copies of the file are confirmed",
     "%u dari %u replika bagian lolos pemeriksaan: %u dari %u salinan berkas terkonfirmasi"},
    {"erasure code %u+%u, %s: %u more of its nodes can fail", "kode erasure %u+%u, %s: %u node lagi boleh gagal"},
    {"erasure code %u+%u: too few pieces are available", "kode erasure %u+%u: potongan yang tersedia terlalu sedikit"},
    {"%u of %u pieces passed the check", "%u dari %u potongan lolos pemeriksaan"},
    {"stored       %llu bytes: %u pieces, in %s", "disimpan     %llu byte: %u potongan, di %s"},
    {"stored %u of %u pieces, waiting for %s", "tersimpan %u dari %u potongan, menunggu %s"},
    {"stored %u of %u pieces, waiting for %s, which does not respond",
     "tersimpan %u dari %u potongan, menunggu %s, yang tidak menjawab"},
    {"it will be decoded from the other pieces of its stripe", "akan didekode dari potongan lain dalam stripe-nya"},
    {"nodes could not decode it from the other pieces: upload the file again",
     "node tidak dapat mendekodenya dari potongan lain: unggah berkasnya lagi"},
    {"deleted; the nodes will remove its data", "dihapus: node-nodenya membuang isinya"},
    /* estimate */
    {"file         %s", "berkas       %s"},
    {"sent         %llu bytes in %s; the nodes make the other copies",
     "dikirim      %llu byte dalam %s; node saling menyalin"},
    {"stored       %llu bytes: %s, in %s", "disimpan     %llu byte: %s, di %s"},
    {"room         %llu bytes free on %s", "tersedia     %llu byte di %s"},
    {"fee          none on this network", "biaya        tidak ada di jaringan ini"},
    {"fee          %s tokens; the balance is %s", "biaya        %s token; %s dapat dipakai"},
    {"rent         %s tokens for %s; %s to pay now",
     "sewa         %s token untuk %s; %s harus dibayar sekarang"},
    {"rent         %s tokens for %s, already paid", "sewa         %s token untuk %s, yang sudah dibayar"},
    {"counted      %llu bytes for rent: each chunk counts as at least 256 KiB",
     "dihitung     %llu byte untuk sewa: tiap bagian minimal 256 KiB"},
    /* workloads */
    {"%s has no effect: it applies only to %s", "%s tidak berpengaruh: opsi ini untuk %s"},
    {"Linux programs", "program Linux"},
    {"warning: the stack of this module is above its static data; an overflow would go unnoticed",
     "peringatan: stack modul ini berada di atas data statisnya; overflow tidak akan terdeteksi"},
    {"To make it trap, link with", "Agar overflow menghentikan program, tautkan dengan"},
    {"cannot run   %s", "tidak jalan  %s"},
    {"too few nodes can run it; waiting briefly in case one is starting",
     "terlalu sedikit node yang mau mengambilnya; menunggu sebentar node yang baru mulai"},
    {"%s  waiting for another node, attempt %u of %u", "%s  menunggu node lain, untuk percobaan %u dari %u"},
    {"%s  running on node %s, deadline %s", "%s  dikerjakan node %s sampai %s"},
    {"%s  done by %s %s: %s, %s of output", "%s  selesai oleh %s %s: %s, %s keluaran"},
    {"%s  done by %s %s: %llu ms of CPU time, %s of output",
     "%s  selesai oleh %s %s: %llu milidetik prosesor, %s keluaran"},
    {"%s  reached its limit of %s (--steps) on %s %s, and has no output",
     "%s  mencapai batas %s (--steps) di %s %s, dan tidak memiliki keluaran"},
    {"submitted", "diajukan"},
    {"ended", "berakhir"},
    {"cancelled; each attempt cost a third of its price", "dibatalkan; setiap percobaan memakan sepertiga harganya"},
    {"too few nodes agreed on the result; each attempt cost a third of its price",
     "tidak cukup node mencapai hasil yang sama; setiap percobaan memakan sepertiga harganya"},
    {"no node completed it; each attempt cost a third of its price",
     "tidak ada node yang mengerjakannya; setiap percobaan memakan sepertiga harganya"},
    {"steps        %llu, measured locally", "langkah      %llu, dicoba di sini"},
    {"run          at most %s tokens, on %s", "jalankan     paling banyak %s token, oleh %s"},
    {"             pass --steps %llu: `dsdn run` measures only briefly, and may otherwise reserve %llu",
     "             sebutkan --steps %llu: `dsdn run` hanya mencobanya sebentar, dan dapat meminta %llu"},
    {"heavy        DataCenter nodes are preferred", "berat        node kelas DataCenter mendapatkannya lebih dulu"},
    {"in all       at most %s tokens, including %s for storing the program, input and store",
     "seluruhnya   paling banyak %s token, termasuk %s untuk menyimpan program, masukan, dan simpanan"},
    {"not now      %s", "belum bisa   %s"},
    {"  costs %s tokens", "  biaya %s token"},
    {"no node completed it; the fee was refunded", "tidak ada node yang mengerjakannya; uangnya kembali"},
    {"no node had capacity for it in time; the fee was refunded", "tidak ada node yang sempat mengambilnya; uangnya kembali"},
    {"its result was proven false; the fee was refunded", "hasilnya terbukti salah; uangnya kembali"},
    {"its result was proven false or was not defended in time; the fee was refunded",
     "hasilnya terbukti salah atau tidak dipertahankan tepat waktu; uangnya kembali"},
    {"too few nodes agreed on the result; the fee was refunded", "terlalu sedikit node yang sepakat tentang hasilnya; uangnya kembali"},
    {"cancelled; the fee was refunded", "dibatalkan; uangnya kembali"},
    {"this key has no workloads; `dsdn run` submits one", "log tidak memiliki pekerjaan dari kunci ini; `dsdn run` membuatnya"},
    {"waiting for a node", "menunggu node"},
    {"running on a node", "sebuah node menjalankannya"},
    {"warning: only the home that submitted the workload can check that the sequencer did not choose its nodes",
     "peringatan: hanya direktori asal pekerjaan ini yang dapat memeriksa bahwa sequencer tidak memilih node-nya"},
    {"not confirmed: the nodes that agreed were not among the first of the draw",
     "tidak terkonfirmasi: node yang sepakat tidak termasuk urutan pertama dalam undian"},
    {"workload %s", "pekerjaan %s"},
    /* rent */
    {"indefinitely", "tanpa batas"},
    {"the rent ran out, and the files were deleted", "sewa sudah habis: yang disimpan sebelumnya dihapus"},
    {"warning: all files will be deleted on %s unless rent is paid: `dsdn rent renew`",
     "peringatan: semua berkas dihapus pada %s jika sewa tidak dibayar: `dsdn rent renew`"},
    {"warning: the rent ran out on %s; files deleted: %u.  `dsdn list --long` shows them, `dsdn rent dismiss` ends this notice",
     "peringatan: sewa habis pada %s; berkas yang dihapus: %u.  `dsdn list --long` menampilkannya, `dsdn rent dismiss` menghentikan pesan ini"},
    {"paid until %s; then all files are deleted.  Renewal is not automatic: run `dsdn rent renew` from a timer",
     "dibayar sampai %s; setelah itu semua berkas dihapus.  Sewa hanya diperpanjang oleh `dsdn rent renew`, yang dapat dijadwalkan"},
    {"paid until %s, with a grace period until %s; then all files are deleted.  Renewal is not automatic: run `dsdn rent renew` from a timer",
     "dibayar sampai %s, dengan masa tenggang sampai %s; setelah itu semua berkas dihapus.  Sewa hanya diperpanjang oleh `dsdn rent renew`, yang dapat dijadwalkan"},
    {"warning: the rent is in arrears by %s tokens", "peringatan: sewa menunggak %s token"},
    {"arrears      %s tokens are owed; uploads need them paid first", "tunggakan    %s token; harus dilunasi sebelum mengunggah"},
    {"grace from   %s", "tenggang     mulai %s"},
    {"renewed      %s tokens paid", "diperpanjang %s token baru saja dibayar"},
    {"sent %s tokens for a fee of %s; %s are left", "terkirim %s token dengan biaya %s; tersisa %s"},
    {"%s tokens for %s; paying %s now, so that all your files last that long",
     "%s token untuk %s; sekarang membayar %s, agar semua berkas bertahan selama itu"},
    {"%s tokens for %s, already paid", "%s token untuk %s, yang sudah dibayar"},
    {"free         %s tokens available to spend", "tersedia     %s token dapat dipakai"},
    {"price        %s tokens per GiB and copy for 30 days", "harga        %s token untuk satu GiB dan 30 hari, tiap salinan"},
    {"rent         %s tokens are paid, and %s of them are unused", "sewa         %s token dibayar, dan %s di antaranya belum terpakai"},
    {"paid for     %llu bytes: all copies, with each chunk counted as at least 256 KiB",
     "dibayar      %llu byte: semua salinan, tiap bagian minimal 256 KiB"},
    {"lasts until  %s", "cukup sampai %s"},
    /* rewards */
    {"this key operates no nodes; showing all nodes", "kunci ini tidak mengoperasikan node; ini node milik semua orang"},
    {"it gets no work: its stake is %s of %s tokens; its operator can add the rest with `dsdn stake %s %s`",
     "tidak mendapat pekerjaan: stake-nya %s dari %s token; operatornya menambah sisanya dengan `dsdn stake %s %s`"},
    {"  earned       %s tokens from %s", "  diperoleh    %s token dari %s"},
    {"  last paid    %s", "  terakhir     %s"},
    {"  next receipt %s", "  kuitansi     berikutnya %s"},
    {"  forfeited    %s tokens for lost replicas and fines", "  hangus       %s token karena replika hilang dan denda"},
    {"  fine         %s tokens, to be deducted from later receipts", "  denda        %s token, dipotong dari kuitansi berikutnya"},
    {"to see the events of a receipt:", "peristiwa di balik sebuah kuitansi:"},
    {"to see its events:", "peristiwa di baliknya:"},
    {"now", "sekarang"},
    {"your nodes have no receipts to claim", "tidak ada kuitansi dari node kita yang menunggu diklaim"},
    /* why */
    {"stores it, and has proved it", "menyimpannya, dan sudah menunjukkannya"},
    {"lost it or failed a challenge, and must prove again that it stores it",
     "kehilangannya, atau tidak menjawab saat ditanya: harus menunjukkannya lagi"},
    {"is assigned to receive it", "akan menerimanya: rencana memilih node ini"},
    {"is assigned to fetch it from another node, to replace a missing copy", "akan menyalinnya dari node lain, karena kurang satu salinan"},
    {"drops it: its owner deleted the object", "membuangnya: pemiliknya menghapus objek ini"},
    {"drops it: its owner deleted the chunk", "membuangnya: pemiliknya menghapus bagian ini"},
    {"drops it: enough other nodes store it", "membuangnya: sudah cukup node lain yang menyimpannya"},
    {"drops it: the node left the network", "membuangnya: node ini meninggalkan jaringan"},
    {"keeps it, but does not count: the node is not active", "menyimpannya, tetapi tidak dihitung: node ini tidak aktif"},
    {"drops it: the object was declared again", "membuangnya: objek ini didaftarkan ulang"},
    {"drops it: its owner's rent ran out", "membuangnya: sewa yang dibayar pemiliknya sudah habis"},
    {"stores it, and has been challenged to prove it", "menyimpannya, dan diminta menunjukkannya"},
    {"will be assigned next", "berikutnya menerimanya"},
    {"no node has a live replica: only its owner can upload it", "belum ada node yang menunjukkannya: hanya pemiliknya dapat mengirimnya"},
    {"could not decode it", "tidak dapat mendekodenya"},
    {"has another piece of its stripe", "sudah menyimpan potongan lain dari stripe-nya"},
    {"%u more needed, but no other node can take it:", "masih kurang %u, dan tidak ada node lain yang dapat menerimanya:"},
};

static const char *const exits[] = {
    [1] = "Perintah ini salah ditulis; `dsdn help` menjelaskan cara memakainya.",
    [2] = "Berkas, node, atau memori tidak tersedia saat ini.",
    [3] = "Tanda tangan atau bukti tidak ada atau salah.",
    [4] = "Sebuah berkas rusak atau bukan yang seharusnya.",
    [5] = "Dihentikan; perintah yang sama melanjutkannya.",
    [6] = "Belum selesai; perintah yang sama melanjutkannya.",
};

static bool indonesian;

bool language_choose(const char *name)
{
    static const char *const variables[] = {"LC_ALL", "LC_MESSAGES", "LANG"};
    for (int i = 0; !name && i < 3; i++) {
        name = getenv(variables[i]);
        if (name && !*name) name = NULL;
    }
    size_t len = name ? strcspn(name, "_.@-") : 0;
    indonesian = len == 2 && strncasecmp(name, "id", 2) == 0;
    return indonesian || (len == 2 && strncasecmp(name, "en", 2) == 0);
}

const char *spoken(const char *english)
{
    for (size_t i = 0; indonesian && i < sizeof texts / sizeof *texts; i++)
        if (strcmp(texts[i].english, english) == 0) return texts[i].indonesian;
    return english;
}

bool language_is_indonesian(void)
{
    return indonesian;
}

void say_line(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
}

const char *language_of_exit(int status)
{
    return indonesian && status > 0 && status < (int)(sizeof exits / sizeof *exits) ? exits[status] : NULL;
}
