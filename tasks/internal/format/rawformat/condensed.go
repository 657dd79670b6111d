package rawformat

import (
	"bufio"
	"errors"
	"io"
)

// A stream has the pages of a database in the order of the file, and only its root says which of them are in use. A free
// page still has its old content, and its old length may cover pages that were used again. So each block that begins with
// its own number counts as a page, and a later walk from the root picks those that belong to the tree.

// Condensed is a database whose values were shortened while it passed. OpenTree reads it like the file, but the offsets
// that a walk reports mean nothing.
type Condensed struct {
	head    Image // with both meta pages
	scratch io.ReaderAt
	pages   []extent // by ID
}

// extent is the place of a condensed page in the scratch file. Its length is zero if the block is no page.
type extent struct {
	at     int64
	length uint32
}

// Scratch is a temporary file.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
}

// Shorten appends what stands for the value of an element.
type Shorten func(to, name, value []byte) []byte

const (
	largestPageSize = 1 << 16
	window          = 1 << 20 // bytes of the stream that are in memory, unless a page is longer
	bucketElement   = 0x01
)

// Condense reads a stream to its end, and keeps its pages in scratch. A damaged database is no error here: OpenTree and
// the walk find the same damage as in the file. largest is that of OpenTree.
func Condense(stream io.Reader, scratch Scratch, largest int64, shorten Shorten) (*Condensed, error) {
	c := condenser{
		Condensed: &Condensed{scratch: scratch}, shorten: shorten,
		in: bufio.NewReaderSize(stream, window), out: bufio.NewWriterSize(io.NewOffsetWriter(scratch, 0), window),
	}
	head, err := c.peek(2 * largestPageSize)
	if err != nil {
		return nil, err
	}
	c.head = append(c.head, head...)
	if c.Tree, err = OpenTree(c.head, largest); err == nil {
		if err := c.readPages(); err != nil {
			return nil, err
		}
	}
	if _, err := io.Copy(io.Discard, c.in); err != nil {
		return nil, err
	}
	return c.Condensed, c.out.Flush()
}

// ReadAt has only the meta pages.
func (c *Condensed) ReadAt(p []byte, at int64) (int, error) { return c.head.ReadAt(p, at) }

func (c *Condensed) readPage(id uint64) ([]byte, error) {
	if id >= uint64(len(c.pages)) || c.pages[id].length == 0 {
		return nil, ErrMoved
	}
	page := make([]byte, c.pages[id].length)
	_, err := c.scratch.ReadAt(page, c.pages[id].at)
	return page, err
}

type condenser struct {
	*Condensed
	Tree
	shorten Shorten
	in      *bufio.Reader
	out     *bufio.Writer
	written int64
	page    []byte // is used again for each page
}

func (c *condenser) readPages() error {
	for id := int64(0); id < c.Size/c.pageSize; id++ {
		page, err := c.peekPage(id)
		if err != nil {
			return err
		}
		c.page = c.appendCondensed(c.page[:0], page)
		c.pages = append(c.pages, extent{c.written, uint32(len(c.page))})
		c.written += int64(len(c.page))
		if _, err := c.out.Write(c.page); err != nil {
			return err
		}
		if _, err := c.in.Discard(int(c.pageSize)); err != nil {
			return ignoreEnd(err)
		}
	}
	return nil
}

// peekPage returns the page that begins at the present block, up to the end of its elements; nil if there is none.
func (c *condenser) peekPage(id int64) ([]byte, error) {
	page, err := c.peek(header)
	if len(page) < header || c.order.Uint64(page) != uint64(id) {
		return nil, err
	}
	kind, count := c.order.Uint16(page[8:]), int64(c.order.Uint16(page[10:]))
	size := c.pageSize * (1 + int64(c.order.Uint32(page[12:])))
	used := (1 + count) * header
	if (kind != leafPage && kind != branchPage) || used > size || size > min(c.largest, c.Size-id*c.pageSize) {
		return nil, nil
	}
	if page, err = c.peek(used); kind == branchPage || int64(len(page)) < used {
		return page, err
	}
	for offset := int64(header); offset <= count*header; offset += header {
		_, _, end := c.locateElement(page[offset:])
		used = max(used, offset+int64(end))
	}
	if used > size {
		return nil, nil
	}
	return c.peek(used)
}

// peek returns fewer bytes only at the end of the stream.
func (c *condenser) peek(n int64) ([]byte, error) {
	if n > int64(c.in.Size()) {
		c.in = bufio.NewReaderSize(c.in, int(n+n/2))
	}
	ahead, err := c.in.Peek(int(n))
	return ahead, ignoreEnd(err)
}

func ignoreEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// appendCondensed appends nothing if the elements do not fit the page. No walk needs the keys of a branch.
func (c *condenser) appendCondensed(to, page []byte) []byte {
	if len(page) < header {
		return to
	}
	begin, count := len(to), int(c.order.Uint16(page[10:]))
	if (1+count)*header > len(page) {
		return to
	}
	to = append(to, page[:(1+count)*header]...)
	if c.order.Uint16(page[8:]) != leafPage {
		return to
	}
	for offset := header; offset <= count*header; offset += header {
		e := page[offset:]
		key, value, end := c.locateElement(e)
		if end > uint64(len(e)) {
			return to[:begin]
		}
		c.order.PutUint32(to[begin+offset+4:], uint32(len(to)-begin-offset))
		to = append(to, e[key:value]...)
		valueAt := len(to)
		isInlineBucket := c.order.Uint32(e)&bucketElement != 0 && end-value > header && c.order.Uint64(e[value:]) == 0
		if isInlineBucket && begin == 0 { // etcd has no bucket within another
			to = c.appendCondensed(append(to, e[value:value+header]...), e[value+header:end])
		} else {
			to = c.shorten(to, e[key:value], e[value:end])
		}
		c.order.PutUint32(to[begin+offset+12:], uint32(len(to)-valueAt))
	}
	return to
}
