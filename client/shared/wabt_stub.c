/* wabt_stub.c: keeps wabt's stream writer out of the shared libraries, which still validate modules with its type checker.
 *
 * Distributions build libwabt.a for executables, and its stream.cc refers to stdout and stderr in a way that a shared library
 * cannot.  The type checker never uses it.  The only link to it is Opcode::GetBytes, which nothing calls, through this function. */
void dsdn_wabt_write_leb128(void) __asm__("_ZN4wabt17WriteU32Leb128RawEPhS0_j");

__attribute__((weak)) void dsdn_wabt_write_leb128(void)
{
    __builtin_trap();
}
