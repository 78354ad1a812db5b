/* capsule_page.c: puts page/capsule.html, with the verifier in it, into dsdn-replay.  It is too large for dsdn_embed. */
extern const char capsule_html[];

#ifdef CAPSULE_PAGE
__asm__(".pushsection .rodata\n.global capsule_html\ncapsule_html:\n.incbin \"" CAPSULE_PAGE "\"\n.byte 0\n.popsection");
#else
const char capsule_html[] = "";
#endif
