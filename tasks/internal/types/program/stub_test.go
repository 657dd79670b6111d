package program_test

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"runtime"
	"testing"
)

// Instructions that write a text to stdout and end. The text follows them, and its length is
// filled in.
var (
	amd64Code = []byte{
		0xb8, 1, 0, 0, 0, // mov eax, write
		0xbf, 1, 0, 0, 0, // mov edi, stdout
		0x48, 0x8d, 0x35, 16, 0, 0, 0, // lea rsi, [rip+16]
		0xba, 0, 0, 0, 0, // mov edx, length
		0x0f, 0x05, // syscall
		0xb8, 60, 0, 0, 0, // mov eax, exit
		0x31, 0xff, // xor edi, edi
		0x0f, 0x05, // syscall
	}
	arm64Code = []uint32{
		0xd2800808, // mov x8, write
		0xd2800020, // mov x0, stdout
		0x100000c1, // adr x1, .+24
		0xd2800002, // mov x2, length
		0xd4000001, // svc 0
		0xd2800ba8, // mov x8, exit
		0xd2800000, // mov x0, 0
		0xd4000001, // svc 0
	}
)

// stub returns a program of a few bytes that says its version like etcd does, for this machine.
func stub(t testing.TB, version string) []byte {
	t.Helper()
	text := []byte("etcd Version: " + version + "\n")
	var code []byte
	var machine elf.Machine
	switch runtime.GOARCH {
	case "amd64":
		machine, code = elf.EM_X86_64, bytes.Clone(amd64Code)
		code[18] = byte(len(text))
	case "arm64":
		machine = elf.EM_AARCH64
		for i, word := range arm64Code {
			if i == 3 {
				word |= uint32(len(text)) << 5
			}
			code = binary.LittleEndian.AppendUint32(code, word)
		}
	default:
		t.Skipf("there is no stub for %s", runtime.GOARCH)
	}
	const base, headers = 0x400000, 64 + 56
	size := uint64(headers + len(code) + len(text))
	var b bytes.Buffer
	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
		Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT),
		Entry: base + headers, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1,
	}
	segment := elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Vaddr: base, Paddr: base, Filesz: size, Memsz: size, Align: 0x1000}
	for _, part := range []any{header, segment, code, text} {
		if err := binary.Write(&b, binary.LittleEndian, part); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}
