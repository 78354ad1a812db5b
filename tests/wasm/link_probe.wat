;; An adapter for tests of the linker.  Its system calls write their argument to OUTPUT, and `pick` returns the first four
;; bytes of INPUT.  It uses only the first 16 bytes of the reserve, so the rest must stay zero.  It has one item in every
;; index space, so that a wrong index in the program hits something.
(module
  (import "dsdn" "input_read" (func $input_read (param i32 i32 i32) (result i32)))
  (import "guest" "_start" (func $start))
  (import "dsdn" "output_write" (func $output_write (param i32 i32) (result i32)))
  (import "guest" "reserve" (func $reserve (result i32)))
  (type $writer (func (param i64)))
  (memory 1)
  (table 1 1 funcref)
  (elem (i32.const 0) $write)
  (data (i32.const 12) "mark")
  (global $status (mut i32) (i32.const 0))

  (func $write (param i64)
    (i64.store (i32.const 0) (local.get 0))
    (drop (call $output_write (i32.const 0) (i32.const 8))))
  (func $log (export "log-i64") (param i64)
    (call_indirect (type $writer) (local.get 0) (i32.const 0)))
  (func (export "log-i32") (param i32) (call $log (i64.extend_i32_u (local.get 0))))
  (func (export "log-f32") (param f32) (call $log (i64.reinterpret_f64 (f64.promote_f32 (local.get 0)))))
  (func (export "log-f64") (param f64) (call $log (i64.reinterpret_f64 (local.get 0))))
  (func (export "pick") (result i32)
    (drop (call $input_read (i32.const 8) (i32.const 0) (i32.const 4)))
    (i32.load (i32.const 8)))
  (func (export "reserve") (result i32) (call $reserve))
  (func (export "proc_exit") (param i32) (global.set $status (local.get 0)))
  (func (export "dsdn_run") (result i32) (call $start) (global.get $status)))
