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
    {"sent, waiting for the log to take %u of %u chunks", "terkirim, menunggu log mencatat %u dari %u bagian"},
    {"sent %u of %u chunks, next to %s", "terkirim %u dari %u bagian, berikutnya ke %s"},
    {"stored %u of %u, waiting for %s to finish its copy", "tersimpan %u dari %u, menunggu %s menyelesaikan salinannya"},
    {"sent %u of %u chunks; none of the nodes that are to have the others answers",
     "terkirim %u dari %u bagian; tidak ada node penerima bagian lainnya yang menjawab"},
    {"sent %u of %u chunks; none of the nodes that are to have the others has room for them",
     "terkirim %u dari %u bagian; tidak ada ruang di node penerima bagian lainnya"},
    {"stored %u of %u; %s does not answer, and its copy is planned anew in %u minutes, also without this command",
     "tersimpan %u dari %u; %s tidak menjawab, dan salinannya direncanakan ulang dalam %u menit, juga tanpa perintah ini"},
    {"stored %u of %u, waiting for %s, which does not answer", "tersimpan %u dari %u, menunggu %s, yang tidak menjawab"},
    {"stored %u of %u, waiting for a node in %s zone", "tersimpan %u dari %u, menunggu node di zona %s"},
    {"it was stored before, and is still there", "berkas ini sudah pernah disimpan, dan masih ada"},
    /* waiting */
    {"the node of the DA layer", "node lapisan DA"},
    {"the coordinator", "koordinator"},
    {"%s answers again", "%s menjawab lagi"},
    {"genesis hash: %s", "hash genesis: %s"},
    {"this genesis is taken on the server's word: compare its hash with the one that the network publishes, or pin it with --genesis-hash",
     "genesis ini dipercaya begitu saja dari server: bandingkan hash-nya dengan yang diumumkan jaringan, atau tetapkan dengan --genesis-hash"},
    {"the log is verified against it; a checkpoint needs the signatures of two thirds of its validators, or of its sequencer if it has none",
     "log diverifikasi terhadapnya; checkpoint memerlukan tanda tangan dua pertiga validatornya, atau sequencer-nya jika tidak ada validator"},
    {"Celestia is read from %s, which the coordinator named; no token is sent there (--da chooses another node)",
     "Celestia dibaca dari %s, yang disebutkan koordinator; tidak ada token yang dikirim ke sana (--da memilih node lain)"},
    {"Celestia is read from a light node at %s, with the token of DA_AUTH_TOKEN or --token-file (--da chooses another node)",
     "Celestia dibaca dari light node di %s, dengan token dari DA_AUTH_TOKEN atau --token-file (--da memilih node lain)"},
    {"the unused key that init made is now %s", "kunci buatan init yang belum terpakai sekarang ada di %s"},
    {"waiting for %s: %s", "menunggu %s: %s"},
    {"waiting for another dsdn command that writes, in %s", "menunggu perintah dsdn lain yang menulis, di %s"},
    {"waiting for one of %d other dsdn commands to end", "menunggu salah satu dari %d perintah dsdn lain selesai"},
    {"%s is registered, and gets chunks once the network admits it",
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
    {"serves it until another node has it: the node is retiring",
     "melayaninya sampai node lain memilikinya: node ini sedang dipensiunkan"},
    {"%s has address %s, zone %s, capacity %u GiB", "%s beralamat %s, di zona %s, dengan kapasitas %u GiB"},
    {"waiting for the node to stop accepting new chunks", "menunggu node berhenti menerima bagian baru"},
    {"%u chunks (%llu bytes) left to move; %u have no replica yet on a node that stays",
     "%u bagian (%llu byte) belum dipindahkan; %u belum memiliki replika di node yang tetap tinggal"},
    {"waiting for %u workloads that are running or can still be challenged",
     "menunggu %u beban kerja yang masih berjalan atau masih dapat digugat"},
    {"waiting for %u rewards to be claimed", "menunggu %u imbalan diklaim"},
    {"%s has left the network and may be switched off", "%s telah keluar dari jaringan dan boleh dimatikan"},
    {"%s is retiring and must keep running; run this command without --no-wait to finish",
     "%s sedang dipensiunkan dan harus tetap berjalan; jalankan perintah ini tanpa --no-wait untuk menyelesaikannya"},
    {"to get its stake back: dsdn stake %s TOKENS --withdraw", "untuk menarik jaminannya: dsdn stake %s TOKENS --withdraw"},
    /* files */
    {"  (not stored yet: upload it again, and it goes on)", "  (belum tersimpan: unggah lagi, dan proses berlanjut)"},
    {"the log has no file of this key", "log tidak memiliki berkas dari kunci ini"},
    {"`dsdn list --all --long` also shows expired files and objects without a name",
     "`dsdn list --all --long` juga menampilkan berkas kedaluwarsa dan objek tanpa nama"},
    {"warning: listing cached names only, because the log cannot be read: %.*s",
     "peringatan: hanya nama yang tersimpan di sini yang ditampilkan, karena log tidak dapat dibaca: %.*s"},
    {"warning: a later upload of this name has not finished; using the last complete version",
     "peringatan: unggahan yang lebih baru dengan nama ini belum selesai; memakai versi lengkap terakhir"},
    {"a newer version has this name; storing this content again to make it the current version",
     "ada versi yang lebih baru dengan nama ini; isi ini disimpan lagi agar menjadi versi terkini"},
    {"deleted by its owner", "dihapus oleh pemiliknya"},
    {"%u of %u copies, %u zones%s", "%u dari %u salinan, %u zona%s"},
    {": more are on their way", ": salinan lain sedang dibuat"},
    {": the others are on nodes that do not respond", ": sisanya ada di node yang tidak menjawab"},
    {": no further copy is assigned; see `dsdn why`", ": belum ada salinan lain yang ditugaskan; lihat `dsdn why`"},
    {"node %s is unreachable: %s%s", "node %s tidak dapat dihubungi: %s%s"},
    {"; the coordinator last reached it %s ago", "; koordinator terakhir menghubunginya %s yang lalu"},
    {"%u of %u chunk replicas passed the check: %u of %u copies of the file are confirmed",
     "%u dari %u replika bagian lolos pemeriksaan: %u dari %u salinan berkas terkonfirmasi"},
    {"deleted: its nodes purge the bytes", "dihapus: node-nodenya membuang isinya"},
    /* estimate */
    {"file         %llu bytes", "berkas       %llu byte"},
    {"sent         %llu bytes in %u chunks; nodes copy them among themselves",
     "dikirim      %llu byte dalam %u bagian; node saling menyalin"},
    {"stored       %llu bytes: %llu copies, in %u zones", "disimpan     %llu byte: %llu salinan, di %u zona"},
    {"room         %llu bytes on %u nodes", "tersedia     %llu byte di %u node"},
    {"fee          none on this network", "biaya        tidak ada di jaringan ini"},
    {"fee          %s tokens; %s are there to be spent", "biaya        %s token; %s dapat dipakai"},
    {"rent         %s tokens for %llu days; %s are to be paid now",
     "sewa         %s token untuk %llu hari; %s harus dibayar sekarang"},
    {"rent         %s tokens for %llu days, which are paid already", "sewa         %s token untuk %llu hari, yang sudah dibayar"},
    {"counted      %llu bytes for rent: each chunk as 256 KiB at least",
     "dihitung     %llu byte untuk sewa: tiap bagian minimal 256 KiB"},
    /* workloads */
    {"%s has no effect: it is for %s", "%s tidak berpengaruh: opsi ini untuk %s"},
    {"Linux programs", "program Linux"},
    {"warning: the stack of this module is above its static data; an overflow would go unnoticed",
     "peringatan: stack modul ini berada di atas data statisnya; overflow tidak akan terdeteksi"},
    {"To make it trap, link with", "Agar overflow menghentikan program, tautkan dengan"},
    {"cannot run   %s", "tidak jalan  %s"},
    {"too few nodes would take it; waiting a little for one that is just starting",
     "terlalu sedikit node yang mau mengambilnya; menunggu sebentar node yang baru mulai"},
    {"%s  waits for another node, for try %u of %u", "%s  menunggu node lain, untuk percobaan %u dari %u"},
    {"%s  node %s has it until %s", "%s  dikerjakan node %s sampai %s"},
    {"nodes", "node"},
    {"%s  done by %s %s: %llu steps, %llu bytes of output", "%s  selesai oleh %s %s: %llu langkah, %llu byte keluaran"},
    {"%s  done by %s %s: %llu ms of a processor, %llu bytes of output",
     "%s  selesai oleh %s %s: %llu milidetik prosesor, %llu byte keluaran"},
    {"%s  used up its %llu steps (--steps) at %s %s, and has no output",
     "%s  menghabiskan %llu langkahnya (--steps) di %s %s, dan tidak memiliki keluaran"},
    {"submitted", "diajukan"},
    {"ended", "berakhir"},
    {"cancelled; each try cost a third of its price", "dibatalkan; setiap percobaan memakan sepertiga harganya"},
    {"not enough nodes came to the same result; each try cost a third of its price",
     "tidak cukup node mencapai hasil yang sama; setiap percobaan memakan sepertiga harganya"},
    {"no node did it; each try cost a third of its price",
     "tidak ada node yang mengerjakannya; setiap percobaan memakan sepertiga harganya"},
    {"steps        %llu, tried here", "langkah      %llu, dicoba di sini"},
    {"run          at most %s tokens, by %u %s", "jalankan     paling banyak %s token, oleh %u %s"},
    {"             say --steps %llu: `dsdn run` tries it only briefly, and may ask for %llu",
     "             sebutkan --steps %llu: `dsdn run` hanya mencobanya sebentar, dan dapat meminta %llu"},
    {"heavy        nodes of class DataCenter get it first", "berat        node kelas DataCenter mendapatkannya lebih dulu"},
    {"in all       at most %s tokens, with %s for storing program, input and store",
     "seluruhnya   paling banyak %s token, termasuk %s untuk menyimpan program, masukan, dan simpanan"},
    {"not now      %s", "belum bisa   %s"},
    {"  costs %s tokens", "  biaya %s token"},
    {"no node did it; the money is back", "tidak ada node yang mengerjakannya; uangnya kembali"},
    {"no node had room for it in time; the money is back", "tidak ada node yang sempat mengambilnya; uangnya kembali"},
    {"its result was proven false; the money is back", "hasilnya terbukti salah; uangnya kembali"},
    {"cancelled; the money is back", "dibatalkan; uangnya kembali"},
    {"the log has no workload of ours; `dsdn run` makes one", "log tidak memiliki pekerjaan dari kunci ini; `dsdn run` membuatnya"},
    {"waiting for a node", "menunggu node"},
    {"a node runs it", "sebuah node menjalankannya"},
    {"workload %s", "pekerjaan %s"},
    /* rent */
    {"indefinitely", "tanpa batas"},
    {"the rent is used up: what was stored before is deleted", "sewa sudah habis: yang disimpan sebelumnya dihapus"},
    {"warning: all files are deleted on %s unless rent is paid: `dsdn rent renew`",
     "peringatan: semua berkas dihapus pada %s jika sewa tidak dibayar: `dsdn rent renew`"},
    {"warning: the rent ran out on %s; files deleted: %u.  `dsdn list --long` shows them, `dsdn rent dismiss` ends this notice",
     "peringatan: sewa habis pada %s; berkas yang dihapus: %u.  `dsdn list --long` menampilkannya, `dsdn rent dismiss` menghentikan pesan ini"},
    {"paid until %s; then all files are deleted.  Rent is renewed only by `dsdn rent renew`, which a timer can run",
     "dibayar sampai %s; setelah itu semua berkas dihapus.  Sewa hanya diperpanjang oleh `dsdn rent renew`, yang dapat dijadwalkan"},
    {"renewed      %s tokens were paid now", "diperpanjang %s token baru saja dibayar"},
    {"sent %s tokens for a fee of %s; %s are left", "terkirim %s token dengan biaya %s; tersisa %s"},
    {"%s tokens for %llu days; paying %s now, so that all files last as long",
     "%s token untuk %llu hari; sekarang membayar %s, agar semua berkas bertahan selama itu"},
    {"%s tokens for %llu days, which are paid already", "%s token untuk %llu hari, yang sudah dibayar"},
    {"free         %s tokens are there to be spent", "tersedia     %s token dapat dipakai"},
    {"price        %s tokens for a GiB and 30 days, each copy", "harga        %s token untuk satu GiB dan 30 hari, tiap salinan"},
    {"rent         %s tokens are paid, and %s of them not used", "sewa         %s token dibayar, dan %s di antaranya belum terpakai"},
    {"paid for     %llu bytes: all copies, each chunk as 256 KiB at least",
     "dibayar      %llu byte: semua salinan, tiap bagian minimal 256 KiB"},
    {"lasts until  %s", "cukup sampai %s"},
    /* rewards */
    {"this key operates no node; these are the nodes of everybody", "kunci ini tidak mengoperasikan node; ini node milik semua orang"},
    {"it gets no work: its stake is %s of %s tokens; its operator adds the rest by `dsdn stake %s %s`",
     "tidak mendapat pekerjaan: stake-nya %s dari %s token; operatornya menambah sisanya dengan `dsdn stake %s %s`"},
    {"  earned       %s tokens by %llu receipts", "  diperoleh    %s token dari %llu kuitansi"},
    {"  last paid    %s", "  terakhir     %s"},
    {"the events behind a receipt:", "peristiwa di balik sebuah kuitansi:"},
    {"the events behind it:", "peristiwa di baliknya:"},
    {"now", "sekarang"},
    {"no receipt of our nodes waits for a claim", "tidak ada kuitansi dari node kita yang menunggu diklaim"},
    /* why */
    {"holds it, and has shown it", "menyimpannya, dan sudah menunjukkannya"},
    {"lost it, or did not answer when it was asked: it must show it again",
     "kehilangannya, atau tidak menjawab saat ditanya: harus menunjukkannya lagi"},
    {"is to get it: the plan chose this node", "akan menerimanya: rencana memilih node ini"},
    {"is to copy it from another node, because a copy was missing", "akan menyalinnya dari node lain, karena kurang satu salinan"},
    {"drops it: its owner deleted the object", "membuangnya: pemiliknya menghapus objek ini"},
    {"drops it: its owner deleted the chunk", "membuangnya: pemiliknya menghapus bagian ini"},
    {"drops it: enough others have it", "membuangnya: sudah cukup node lain yang menyimpannya"},
    {"drops it: the node left the network", "membuangnya: node ini meninggalkan jaringan"},
    {"keeps it, but does not count: the node is not active", "menyimpannya, tetapi tidak dihitung: node ini tidak aktif"},
    {"drops it: the object was declared anew", "membuangnya: objek ini didaftarkan ulang"},
    {"drops it: what its owner paid is used up", "membuangnya: sewa yang dibayar pemiliknya sudah habis"},
    {"holds it, and was asked to show it", "menyimpannya, dan diminta menunjukkannya"},
    {"is the next to get it", "berikutnya menerimanya"},
    {"no node has shown it: only its owner can bring it", "belum ada node yang menunjukkannya: hanya pemiliknya dapat mengirimnya"},
    {"%u more wanted, and no other node can take it:", "masih kurang %u, dan tidak ada node lain yang dapat menerimanya:"},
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
